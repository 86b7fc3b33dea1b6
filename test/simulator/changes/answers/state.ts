import type { ServiceJson, ServiceSpecJson } from "../../../../src/api/wire/service.ts";
import type { SimGround } from "../ground.ts";

export const host = "shop.test";
const pollsMax = 100;

export interface ServiceState {
  readonly image: string;
  readonly routes: readonly string[];
  /** The name of its volume, or "". */
  readonly volume: string;
}

/** The services by their names within the stack. */
export type State = Readonly<Record<string, ServiceState | undefined>>;

/** The options that are in effect, by the path of each route that gets requests. */
export type Sites = Readonly<Record<string, readonly string[] | undefined>>;

export interface Seen {
  readonly services: State;
  readonly sites: Sites;
}

export async function observeSites(ground: SimGround): Promise<Sites> {
  const { Routes } = await ground.leader.routes.list();
  const inForce = Routes.filter(({ Problem }) => Problem === "");
  return Object.fromEntries(inForce.map(({ Path, Options }) => [Path, Options]));
}

/** The paths in the folder that the stack mounts from its project. */
export async function observeFiles(ground: SimGround): Promise<string[]> {
  const { secrets, stacks } = ground.leader;
  const Archives = (await secrets.list()).map(({ Spec }) => ({ Name: Spec.Name, Digest: "" }));
  const { Different } = await stacks.findFiles("shop", { Keys: [], Archives });
  return Different.flatMap(({ Entries = [] }) => Entries.map(({ path }) => `site/${path}`));
}

/** Waits until no update is running, and returns the services, oldest first. */
export async function observe(ground: SimGround): Promise<ServiceJson[]> {
  for (let polls = 0; polls < pollsMax; polls += 1) {
    await ground.sleep(1_000);
    const services = await ground.get<ServiceJson[]>("/services");
    const isBusy = ({ UpdateStatus }: ServiceJson) =>
      ["updating", "rollback_started"].includes(UpdateStatus?.State ?? "");
    if (!services.some(isBusy))
      return services.sort(
        (a, b) => a.CreatedAt.localeCompare(b.CreatedAt) || a.ID.localeCompare(b.ID),
      );
  }
  throw new Error("the cluster does not come to rest");
}

export function stateIn(services: readonly { readonly Spec?: ServiceSpecJson }[]): State {
  return Object.fromEntries(
    services.flatMap(({ Spec }) => (Spec ? [[Spec.Name.replace("shop_", ""), read(Spec)]] : [])),
  );
}

/** The spec with the image, routes and volume of `wanted`. */
export function withState(spec: ServiceSpecJson, wanted: ServiceState): ServiceSpecJson {
  const { "skep.routes": _, ...Labels } = spec.Labels;
  if (wanted.routes.length > 0) Labels["skep.routes"] = wanted.routes.join(";");
  const container = spec.TaskTemplate.ContainerSpec;
  const Mounts = container?.Mounts?.map((mount) => ({ ...mount, Source: wanted.volume }));
  const image = read(spec).image !== wanted.image && { Image: wanted.image };
  const ContainerSpec = { ...container, ...image, ...(Mounts && { Mounts }) };
  return { ...spec, Labels, TaskTemplate: { ...spec.TaskTemplate, ContainerSpec } };
}

function read({ Labels, TaskTemplate: { ContainerSpec } }: ServiceSpecJson): ServiceState {
  return {
    image: ContainerSpec?.Image?.replace(/@.*/, "") ?? "",
    routes: Labels["skep.routes"]?.split(/; */) ?? [],
    volume: ContainerSpec?.Mounts?.find(({ Target }) => Target !== "/site")?.Source ?? "",
  };
}
