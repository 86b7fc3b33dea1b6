import type { Node } from "../../gen/skep/Node.ts";
import type { Task } from "../../gen/skep/Task.ts";
import {
  constraintExcludesNode,
  pathConstraintOf,
} from "../../model/host-paths/path-constraint.ts";
import { nameOf } from "../../model/object-name.ts";
import { hostnameOf } from "../../model/volumes/copies.ts";
import type { VolumeView } from "../../model/volumes/volume-view.ts";
import { acceptsTasks, isUp } from "../filters/ready.ts";
import { nodeInfoOf } from "../node-info.ts";
import { Pipeline } from "../pipeline.ts";
import { reservedTasksOf, reservingVolumes, withRoomHeld } from "./held-room.ts";
import {
  isTaskOf,
  placeholderOf,
  restartingTasksOn,
  tasksToPlace,
  type User,
} from "./user-tasks.ts";

/**
 * Why the scheduler would not place the users' required tasks on the node, if their volumes were there; "" if it would.
 * The room that is reserved for other volumes is taken, and so is that of a task that is being restarted.
 */
export function nodeRefusal(view: VolumeView, users: readonly User[], node: Node): string {
  const host = hostnameOf(node);
  if (isUp(node) && !acceptsTasks(node))
    return `node ${host} is ${node.spec?.availability === "DRAIN" ? "drained" : "paused"}`;
  const isOther = (task: Task) => !users.some((user) => isTaskOf(user, task));
  const reserved = reservedTasksOf(view, reservingVolumes(view).get(node.id) ?? []).required;
  let info = withRoomHeld(nodeInfoOf(node, view.tasksOfNode(node.id).filter(isOther)), {
    required: [...reserved, ...restartingTasksOn(view, node.id)].filter(isOther),
    optional: [],
  });
  for (const user of users) {
    const next = placeholderOf(user.service, user.slot || 1);
    const paths = pathConstraintOf(view, next);
    if (constraintExcludesNode(paths, node.id)) return paths.note;
    const pipeline = new Pipeline(next);
    const refusal = () =>
      `service ${nameOf(user.service)} cannot run on node ${host} (${pipeline.explain([info]).replace(/^no suitable node \((.*) on 1 node\)$/, "$1")})`;
    // A user without tasks needs no room, but must be able to start there later.
    if (!pipeline.mayEverFit(info)) return refusal();
    for (const task of tasksToPlace(view, user).required) {
      if (!pipeline.hasCapacity(info)) return refusal();
      info = withRoomHeld(info, { required: [task], optional: [] });
    }
  }
  return "";
}
