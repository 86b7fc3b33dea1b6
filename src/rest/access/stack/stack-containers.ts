import { stackLabel } from "../../../api/syntax/stack-label.ts";
import type { LocalContainers } from "../../backend/containers.ts";
import type { Backend } from "../../backend.ts";
import { pickContainer, taskIdOf } from "../../find-container.ts";
import { notManagerError } from "../../http/http-error.ts";
import { authorizeExec, authorizeTask } from "./authorize-operation.ts";
import type { Deployer } from "./deployer.ts";
import { StackView } from "./stack-view.ts";

/** The calls for this node's containers, limited to the tasks of a user's stacks. */
export function stackContainers(
  { cluster, node }: Backend,
  deployer: Deployer,
): Partial<LocalContainers> {
  const { containers } = node;
  // Routes that change something also find the containers that the user may only read, so that the refusal can name the
  // right. They reply with nothing of a container's settings.
  const view = new StackView(deployer, "read");
  const list = async () =>
    (await containers.list()).filter(
      ({ isTask, labels }) => isTask && view.includes(labels[stackLabel] ?? ""),
    );
  // Only managers know the spec of a task.
  const taskOf = async (id: string): Promise<string> => {
    const refusal = notManagerError(node.swarmState());
    if (refusal) throw refusal;
    return taskIdOf(pickContainer(await list(), id));
  };
  const enter = async (id: string): Promise<string> => {
    await authorizeTask(cluster, deployer, await taskOf(id));
    return id;
  };
  return {
    list,
    // The routes of these have found their container in `list`.
    logs: (...args) => containers.logs(...args),
    top: (...args) => containers.top(...args),
    stats: (id) => containers.stats(id),
    writtenBytes: (id) => containers.writtenBytes(id),
    emit: (...args) => containers.emit(...args),
    async exec(id, options) {
      await authorizeExec(cluster, deployer, await taskOf(id), options);
      return await containers.exec(id, options);
    },
    statPath: async (id, ...rest) => containers.statPath(await enter(id), ...rest),
    readArchive: async (id, ...rest) => containers.readArchive(await enter(id), ...rest),
    writeArchive: async (id, ...rest) => containers.writeArchive(await enter(id), ...rest),
  };
}
