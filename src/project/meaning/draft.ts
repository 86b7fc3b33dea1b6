import {
  composeServiceLabel,
  type OptionKey,
  optionLabels,
} from "../../api/syntax/compose-labels.ts";
import { firstVersion } from "../../api/syntax/older-versions/first-versions.ts";
import type { ServiceSpecJson } from "../../api/wire/service.ts";
import { serviceNameOf } from "../names.ts";
import type { Problems } from "../problems.ts";
import type { ServiceFields } from "../schema/decode-service.ts";
import { locationOf, type ProjectService } from "../schema/project.ts";
import type { UpFields } from "./decode-up.ts";

/** What the meaning of a file depends on besides its text. */
export interface UpContext {
  readonly stack: string;
  readonly profiles: readonly string[];
  /** The services that the command names. They are active whatever their profiles are. */
  readonly named: readonly string[];
  /** The stack's services in the cluster. */
  readonly present: readonly ServiceSpecJson[];
  /** The user's word that these get Compose's meaning too. */
  readonly convertsAll: boolean;
  /** Empty if the user may not list them. */
  readonly nodes: readonly {
    readonly hostname: string;
    readonly architecture: string;
    readonly allowsDevices?: boolean;
    readonly version?: string;
  }[];
  /** Managers that would ignore options in labels, and remove the services that a release leaves out. */
  readonly oldManagers: readonly string[];
  /** Whether the cluster's secret or config of this name stands in for a missing file. */
  readonly keepsFile?: (noun: "secret" | "config", name: string, path: string) => boolean;
}

/** The context of a first deploy, on a cluster of which nothing is known. */
export const noContext: UpContext = {
  stack: "",
  profiles: [],
  named: [],
  present: [],
  convertsAll: false,
  nodes: [],
  oldManagers: [],
};

/** The spec that the cluster has for the service with this key. */
export function presentSpec(
  { stack, present }: UpContext,
  key: string,
): ServiceSpecJson | undefined {
  const name = serviceNameOf(stack, key);
  return present.find(({ Name }) => Name === name);
}

export function hasComposeMeaning({ TaskTemplate }: ServiceSpecJson): boolean {
  return TaskTemplate.ContainerSpec?.Labels?.[composeServiceLabel] !== undefined;
}

/** Whether the service runs with the meaning of `docker stack deploy`, and must stay what it is. */
export function isEarlier(context: UpContext, key: string): boolean {
  const spec = presentSpec(context, key);
  if (spec === undefined || hasComposeMeaning(spec)) return false;
  const { convertsAll, named } = context;
  return !convertsAll || (named.length > 0 && !named.includes(key) && !named.includes(spec.Name));
}

/** A service while Compose's keys in `up` are rewritten into its `fields`. */
export class Draft {
  readonly service: ProjectService;
  readonly name: string;
  readonly fields: ServiceFields;
  readonly up: UpFields;
  readonly present: ServiceSpecJson | undefined;
  readonly isEarlier: boolean;
  /** The keys that are not applied because it is an earlier service. */
  readonly heldKeys = new Set<string>();
  readonly #problems: Problems;
  readonly #oldManagers: readonly string[];

  constructor(service: ProjectService, up: UpFields, context: UpContext, problems: Problems) {
    this.service = service;
    this.name = service.name;
    this.fields = service.fields;
    this.up = up;
    this.present = presentSpec(context, service.name);
    this.isEarlier = isEarlier(context, service.name);
    this.#problems = problems;
    this.#oldManagers = context.oldManagers;
  }

  /** Whether a key that `docker stack deploy` ignores may take effect. If not, the user is told. */
  takes(key: string): boolean {
    if (this.isEarlier) this.heldKeys.add(key);
    return !this.isEarlier;
  }

  setOption(key: OptionKey, value: string | number): void {
    if (this.#oldManagers.length > 0)
      this.error(
        key,
        `it needs Skep ${firstVersion("container-options")}; upgrade ${this.#oldManagers.join(", ")} first`,
      );
    this.fields.labels = { ...this.fields.labels, [optionLabels[key]]: String(value) };
  }

  setDeploy(values: NonNullable<ServiceFields["deploy"]>): void {
    this.fields.deploy = { ...this.fields.deploy, ...values };
  }

  dependOn(name: string): void {
    this.fields.depends_on = { [name]: {}, ...this.fields.depends_on };
  }

  error(key: string, text: string, kind?: "missing-file"): void {
    this.#problems.error(
      locationOf(this.service, key),
      `services.${this.name}.${key}: ${text}`,
      kind,
    );
  }

  warn(key: string, text: string): void {
    this.#problems.warn(locationOf(this.service, key), `services.${this.name}.${key}: ${text}`);
  }

  /** Reports what cannot work on a cluster. That does not stop a service that has run in spite of it. */
  refuse(key: string, text: string): void {
    if (!this.isEarlier) {
      this.error(key, text);
      return;
    }
    this.heldKeys.add(key);
    this.warn(key, text);
  }
}
