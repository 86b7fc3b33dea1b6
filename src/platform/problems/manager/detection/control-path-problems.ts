import { splitHostPort } from "../../../../base/ip.ts";
import type { Node } from "../../../../gen/skep/Node.ts";
import type { Problem } from "../../../../gen/skep/Problem.ts";
import { hostnameOf } from "../../../../model/volumes/copies.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { nodeSubject, problemOf, withSources } from "./problem.ts";

/** Reports nodes that can only reach a manager by relaying through another node. */
export function controlPathProblems(view: StoreView): Problem[] {
  const nodes = [...view.all("node")].filter(({ status }) => status?.state !== "DOWN");
  const managers = nodes.filter(({ managerStatus }) => managerStatus?.addr);
  return nodes.flatMap((node) => {
    const detoured = node.description?.detours?.managers ?? [];
    return managers
      .filter(({ managerStatus }) => detoured.includes(managerStatus?.addr ?? ""))
      .map((manager) => pathProblem(node, manager));
  });
}

function pathProblem(node: Node, manager: Node): Problem {
  const name = hostnameOf(node);
  const { host, port } = splitHostPort(manager.managerStatus?.addr ?? "", 0);
  const fault = `node ${name} cannot reach manager ${hostnameOf(manager)} directly, and goes through another node`;
  const remedy = `allow TCP port ${port} from ${node.status?.addr || name} to ${host}, and check the route and the MTU between them`;
  const subject = nodeSubject(node);
  const topic = `control-path/${manager.id}`;
  return withSources(problemOf(subject, "control-path", `${fault}: ${remedy}`, topic), [
    manager.id,
  ]);
}
