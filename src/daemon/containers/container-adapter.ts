import type { AttachOptions, LocalContainers } from "../../rest/backend/containers.ts";
import type { AttachedContainer } from "../../worker/containers/standalone-containers.ts";

type CommonCalls =
  | "list"
  | "start"
  | "stop"
  | "restart"
  | "kill"
  | "remove"
  | "wait"
  | "pause"
  | "unpause"
  | "rename"
  | "update"
  | "connect"
  | "disconnect";

/**
 * The API calls that work differently for containers of `docker run` and for those of a service's tasks. Each
 * kind has its own adapter, and `nodeContainers` picks the one that a container belongs to.
 */
export interface ContainerAdapter extends Pick<LocalContainers, CommonCalls> {
  attach(id: string, options: AttachOptions): Promise<AttachedContainer>;
}
