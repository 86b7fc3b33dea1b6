import type { Task } from "../../../../src/gen/skep/Task.ts";
import type { SimGround } from "../ground.ts";
import type { Run, Runtime } from "../incidents/worker.ts";
import { isVariable, keys, type Values } from "./project.ts";
import type { Version } from "./scenario.ts";

export interface Container extends Run {
  readonly service: string;
  readonly version: number;
  /** A variable that is missing or empty has the value "no NAME". */
  readonly values: Values;
  readonly startMs: number;
}

/** What the containers do. The oracle goes by this, and not by what the leader has recorded. */
export class Programs implements Runtime {
  /** In the order of their starts. */
  readonly containers: Container[] = [];
  /** By the tag of the image. */
  readonly versions: Version[] = [];
  readonly #ground: SimGround;

  constructor(ground: SimGround) {
    this.#ground = ground;
  }

  /** The newest container of `web` that stays up. */
  get web(): Container | undefined {
    return this.containers.findLast(
      ({ service, isUp, exit }) => service === "web" && isUp && !exit,
    );
  }

  rejects(): boolean {
    return false;
  }

  start(task: Task): Container {
    const service = task.serviceAnnotations?.name.replace("shop_", "") ?? "";
    const version = versionOf(task.spec);
    const values = this.#valuesOf(task);
    const exit = exitOf(service, this.versions[version], values);
    const startMs = this.#ground.clock.now();
    const container = { service, version, values, startMs, exit, comesUp: true, isUp: true };
    this.containers.push(container);
    return container;
  }

  #valuesOf({ spec }: Task): Values {
    const view = this.#ground.leader.store.view();
    const { env = [], secrets = [], configs = [] } = spec?.container ?? {};
    const variables = Object.fromEntries(env.map((text) => text.split("=")));
    return {
      ...Object.fromEntries(
        keys.filter(isVariable).map((key) => [key, variables[key] || `no ${key}`]),
      ),
      token: textOf(view.get("secret", secrets[0]?.secretId ?? "")?.spec?.data),
      site: textOf(view.get("config", configs[0]?.configId ?? "")?.spec?.data),
    };
  }
}

export function versionOf(spec: Task["spec"] | undefined): number {
  return Number(/:(\d+)/.exec(spec?.container?.image ?? "")?.[1]);
}

function exitOf(service: string, version: Version | undefined, values: Values): Run["exit"] {
  if (service === "web") {
    const isWrong = Object.values(values).some((value) => value.includes("wrong"));
    return version === "crashes" || isWrong ? { afterMs: 100, code: 1 } : undefined;
  }
  if (service === "migrate" && version === "hangs") return undefined;
  const fails = version === "bad migration" || values.DB?.includes("wrong");
  return { afterMs: 300, code: service === "migrate" && fails ? 1 : 0 };
}

function textOf(data: Uint8Array | undefined): string {
  return String(Buffer.from(data ?? []));
}
