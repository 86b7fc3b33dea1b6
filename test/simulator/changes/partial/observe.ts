import assert from "node:assert/strict";
import { renewalIn } from "../../../../src/api/syntax/managed-volume.ts";
import type { ServiceJson } from "../../../../src/api/wire/service.ts";
import type { Task } from "../../../../src/gen/skep/Task.ts";
import type { Values } from "../../../support/changes/project.ts";
import type { SimGround } from "../ground.ts";
import { builtImages } from "../stand-ins/builder.ts";

const pollsMax = 600;

export interface ObservedService {
  /** By place and name, as in "env LEVEL", "config LEVEL", "secret API_TOKEN" and "image CODE". */
  readonly values: Values;
  /** The ID of its running task. A stopped service has none, and its values are those of its spec. */
  readonly task: string | undefined;
  /** It changes when the service gets new anonymous volumes. */
  readonly renewal: string;
}

/** The services of the stack `shop` have their short names, and all others their full ones. */
export type Observation = Readonly<Record<string, ObservedService>>;

/** Waits until no task is about to start or stop, and returns what runs. */
export async function observe(ground: SimGround): Promise<Observation> {
  for (let polls = 0; polls < pollsMax; polls += 1) {
    await ground.sleep(200);
    const view = ground.leader.store.view();
    const tasks = [...view.all("task")].filter(({ status }) => status?.state !== "SHUTDOWN");
    if (
      tasks.some(
        ({ status, desiredState }) => status?.state !== "RUNNING" || desiredState !== "RUNNING",
      )
    )
      continue;
    const services = await ground.get<ServiceJson[]>("/services");
    if (services.some(({ UpdateStatus }) => UpdateStatus?.State === "updating")) continue;
    const files = [...view.all("config"), ...view.all("secret")].map(textOf);
    for (const text of [...files, ...services.map(({ Spec }) => JSON.stringify(Spec))])
      assert.ok(!text.includes("(hidden)"), `redacted text was deployed: ${text}`);
    const entries = services.map(({ ID, Spec }) => {
      const task = tasks.find(({ serviceId }) => serviceId === ID);
      const values = valuesIn(ground, task?.spec ?? view.get("service", ID)?.spec?.task);
      const renewal = renewalIn(Spec.TaskTemplate.ContainerSpec?.Labels);
      return [Spec.Name.replace(/^shop_/, ""), { values, task: task?.id, renewal }];
    });
    return Object.fromEntries(entries);
  }
  throw new Error("the cluster does not come to rest");
}

/** What a container with this spec would find. */
export function valuesIn({ leader }: SimGround, spec: Task["spec"] | undefined): Values {
  const view = leader.store.view();
  const { env = [], configs = [], secrets = [], image = "" } = spec?.container ?? {};
  const { content = {} } = builtImages.get(image.replace(/.*@/, "")) ?? {};
  const lines = {
    env,
    config: configs.flatMap(({ configId }) =>
      textOf(view.get("config", configId)).trim().split("\n"),
    ),
    secret: secrets.map(
      ({ secretId, file }) => `${file?.name}=${textOf(view.get("secret", secretId))}`,
    ),
    image: Object.entries(content).map((entry) => entry.join("=")),
  };
  return Object.fromEntries(
    Object.entries(lines).flatMap(([place, texts]) =>
      texts.map((text) => `${place} ${text}`.split("=")),
    ),
  );
}

function textOf(file: { readonly spec: { readonly data: Uint8Array } | null } | undefined): string {
  return String(Buffer.from(file?.spec?.data ?? []));
}
