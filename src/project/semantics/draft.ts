import {
  composeServiceLabel,
  type OptionKey,
  optionLabels,
} from "../../api/syntax/compose-labels.ts";
import type { ServiceSpecJson } from "../../api/wire/service.ts";
import { serviceNameOf } from "../names.ts";
import type { Problems } from "../problems.ts";
import type { ServiceFields } from "../schema/decode-service.ts";
import { locationOf, type ProjectService } from "../schema/project.ts";
import type { UpFields } from "./decode-up.ts";

/** The CLI options and cluster state that affect how `skep deploy` (like `docker compose up`) interprets a file. */
export interface UpContext {
  readonly stack: string;
  readonly profiles: readonly string[];
  /** The services named on the command line. They are active regardless of their profiles. */
  readonly named: readonly string[];
  /** The stack's services in the cluster. */
  readonly deployedSpecs: readonly ServiceSpecJson[];
  /** Whether the user has asked to convert existing services from stack semantics to Compose semantics. */
  readonly convertsAll: boolean;
  /** Empty if the user may not list them. */
  readonly nodes: readonly {
    readonly hostname: string;
    readonly architecture: string;
    readonly allowsDevices?: boolean;
  }[];
  /** Whether to keep using the deployed secret or config of this name when its local file is missing. */
  readonly keepsFile?: (noun: "secret" | "config", name: string, path: string) => boolean;
}

/** The context of a first deploy to an unknown cluster. */
export const noContext: UpContext = {
  stack: "",
  profiles: [],
  named: [],
  deployedSpecs: [],
  convertsAll: false,
  nodes: [],
};

/** The deployed spec of the service with this compose key. */
export function deployedSpecOf(
  { stack, deployedSpecs }: UpContext,
  key: string,
): ServiceSpecJson | undefined {
  const name = serviceNameOf(stack, key);
  return deployedSpecs.find(({ Name }) => Name === name);
}

export function hasComposeSemantics({ TaskTemplate }: ServiceSpecJson): boolean {
  return TaskTemplate.ContainerSpec?.Labels?.[composeServiceLabel] !== undefined;
}

/** Whether the service was deployed with `docker stack deploy` semantics and is not being converted. */
export function keepsStackSemantics(context: UpContext, key: string): boolean {
  const spec = deployedSpecOf(context, key);
  if (spec === undefined || hasComposeSemantics(spec)) return false;
  const { convertsAll, named } = context;
  const isSelected = named.length === 0 || named.includes(key) || named.includes(spec.Name);
  const isConverted = convertsAll && isSelected;
  return !isConverted;
}

/** A mutable service, used while its Compose-only keys (`composeOnly`) are translated into stack keys (`fields`). */
export class ServiceDraft {
  readonly service: ProjectService;
  readonly name: string;
  readonly fields: ServiceFields;
  readonly composeOnly: UpFields;
  readonly deployedSpec: ServiceSpecJson | undefined;
  readonly keepsStackSemantics: boolean;
  /** The Compose-only keys that were skipped because the service keeps stack semantics. */
  readonly skippedKeys = new Set<string>();
  readonly #problems: Problems;

  constructor(
    service: ProjectService,
    composeOnly: UpFields,
    context: UpContext,
    problems: Problems,
  ) {
    this.service = service;
    this.name = service.name;
    this.fields = service.fields;
    this.composeOnly = composeOnly;
    this.deployedSpec = deployedSpecOf(context, service.name);
    this.keepsStackSemantics = keepsStackSemantics(context, service.name);
    this.#problems = problems;
  }

  /**
   * Whether to apply a key that `docker stack deploy` ignores. A skipped key is recorded, to be reported to the user.
   */
  shouldApply(key: string): boolean {
    if (this.keepsStackSemantics) this.skippedKeys.add(key);
    return !this.keepsStackSemantics;
  }

  /** Stores a setting in an option label, because Docker's service spec has no field for it. */
  setOption(key: OptionKey, value: string | number): void {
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

  /**
   * Reports a key that cannot work on a cluster. This is only a warning if the service already runs with stack
   * semantics.
   */
  refuse(key: string, text: string): void {
    if (!this.keepsStackSemantics) {
      this.error(key, text);
      return;
    }
    this.skippedKeys.add(key);
    this.warn(key, text);
  }
}
