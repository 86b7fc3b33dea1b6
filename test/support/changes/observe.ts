import type { NetworkJson } from "../../../src/api/wire/network.ts";
import type { ServiceJson } from "../../../src/api/wire/service.ts";
import type { TaskJson } from "../../../src/api/wire/task.ts";
import type { StackValuesJson } from "../../../src/api/wire/variables.ts";
import type { Ground } from "./ground.ts";
import { daemons, sharedTag, type Values } from "./project.ts";

const pollsMax = 600;

export interface SeenService {
  /** Of the task that runs, or else of the spec. The image adds CODE, and mounts and networks what their names say. */
  readonly env: Values;
  readonly labels: Values;
  /** Those that the restart policy of the running task allows. */
  readonly restarts: number | undefined;
  readonly newestTask: string;
  readonly spec: string;
  readonly networks: readonly string[];
}

export interface Seen {
  /** By their full names. */
  readonly services: Readonly<Record<string, SeenService>>;
  readonly production: Pick<StackValuesJson, "Stored" | "Imports" | "Release">;
  readonly taggedCode: string | undefined;
}

/** Waits until no task is about to start or stop, and returns what runs. */
export async function observe(ground: Ground): Promise<Seen> {
  for (let polls = 0; polls < pollsMax; polls += 1) {
    await ground.sleep(200);
    const [services, tasks] = [
      await ground.get<ServiceJson[]>("/services"),
      await ground.get<TaskJson[]>("/tasks"),
    ];
    const isBusy = ({ Status: { State = "new" }, DesiredState, Spec }: TaskJson) =>
      State === "running"
        ? DesiredState !== "running" || Spec.ContainerSpec?.Args?.[0] === "true"
        : !["complete", "shutdown"].includes(State);
    if (
      tasks.some(isBusy) ||
      services.some(({ UpdateStatus }) => UpdateStatus?.State === "updating")
    )
      continue;
    const seen: Record<string, SeenService> = {};
    const networks = await ground.get<NetworkJson[]>("/networks");
    for (const service of services)
      seen[service.Spec.Name] = await see(ground, service, tasks, networks);
    const { Stored, Imports, Release } = await ground.get<StackValuesJson>(
      "/stacks/shop/variables/values",
    );
    return {
      services: seen,
      production: { Stored, Imports, Release },
      taggedCode: await ground.codeOf(sharedTag),
    };
  }
  throw new Error("the cluster does not come to rest");
}

async function see(
  ground: Ground,
  { ID, Spec }: ServiceJson,
  all: readonly TaskJson[],
  networks: readonly NetworkJson[],
): Promise<SeenService> {
  const tasks = all
    .filter(({ ServiceID }) => ServiceID === ID)
    .sort((a, b) => Date.parse(b.CreatedAt) - Date.parse(a.CreatedAt));
  const running = tasks.find(({ Status }) => Status.State === "running");
  if (!running && daemons.includes(Spec.Name.replace(/.*_/, "")))
    throw new Error(`${Spec.Name} does not run`);
  const { ContainerSpec, Networks = [] } = running?.Spec ?? Spec.TaskTemplate;
  const { Env = [], Image = "", Mounts = [] } = ContainerSpec ?? {};
  const names = Networks.map(({ Target }) => networks.find(({ Id }) => Id === Target)?.Name ?? "");
  const values = [
    ...Env.map((text) => text.split("=")),
    ...Mounts.map(({ Target = "" }) => `${Target}/`.split("/").slice(1, 3)),
    ...names.filter((name) => name.startsWith("NETWORK_")).map((name) => name.split("__")),
  ];
  const CODE = await ground.codeOf(Image);
  return {
    env: { ...Object.fromEntries(values), ...(CODE && { CODE }) },
    networks: names,
    labels: Spec.Labels,
    restarts: running?.Spec.RestartPolicy?.MaxAttempts,
    newestTask: tasks[0]?.ID ?? "",
    spec: JSON.stringify(Spec),
  };
}
