import type { Cluster } from "../../gen/skep/Cluster.ts";
import type { Node } from "../../gen/skep/Node.ts";
import type { Release } from "../../gen/skep/Release.ts";
import type { Service } from "../../gen/skep/Service.ts";
import type { Task } from "../../gen/skep/Task.ts";
import type { Volume } from "../../gen/skep/Volume.ts";
import type { ServiceTrait } from "../service-traits.ts";

/** The part of the store that decides where volumes are. */
export interface VolumeView {
  cluster(): Cluster | undefined;
  all(table: "node"): Iterable<Node>;
  all(table: "service"): Iterable<Service>;
  all(table: "release"): Iterable<Release>;
  all(table: "volume"): Iterable<Volume>;
  get(table: "task", id: string): Task | undefined;
  get(table: "node", id: string): Node | undefined;
  get(table: "service", id: string): Service | undefined;
  byName(table: "service", name: string): Service | undefined;
  tasksOfNode(nodeId: string): readonly Task[];
  tasksOfService(serviceId: string): readonly Task[];
  tasksOfSlot(serviceId: string, slot: number): readonly Task[];
  servicesWith(trait: ServiceTrait): readonly Service[];
  volumesNamed(name: string): readonly Volume[];
}
