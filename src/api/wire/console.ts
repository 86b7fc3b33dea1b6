import type { GuardFindingJson } from "./guard.ts";
import type { NodeJson } from "./node.ts";
import type { ServiceJson } from "./service.ts";
import type { TaskJson } from "./task.ts";

/** The daemon that the console is connected to. */
export interface ConsoleDaemonJson {
  host: string;
  name: string;
  nodeId: string;
}

/** Why the cluster cannot be read now. */
export interface ConsoleProblemJson {
  title: string;
  detail: string;
}

export interface ChangesJson<T> {
  changed: T[];
  removed: string[];
}

/** A message on the WebSocket /console/cluster of `skep dashboard`. The first one contains all objects. */
export interface ClusterChangesJson {
  /** Missing until the cluster has been read once. */
  daemon?: ConsoleDaemonJson | undefined;
  problem?: ConsoleProblemJson | undefined;
  nodes: ChangesJson<NodeJson>;
  services: ChangesJson<ServiceJson>;
  tasks: ChangesJson<TaskJson>;
}

/** A sentence for the user. The server adds those of a request to its answer or error, as the field `Messages`. */
export interface ConsoleMessageJson {
  kind: "warning" | "notice";
  text: string;
}

/** What the dry run of an operation has said. */
export interface PreviewJson {
  /** The changes of its release, or "". */
  diff: string;
  messages: ConsoleMessageJson[];
  /** The findings whose names the confirming request must list in `accept`, separated by commas. */
  questions: GuardFindingJson[];
}

/** The only text message that the console's server sends on a WebSocket, before it closes it. Data is binary. */
export interface SocketErrorJson {
  status: number;
  message: string;
  Findings?: GuardFindingJson[];
}
