import type { ActionName } from "../../api/wire/actions.ts";
import { must } from "../../base/assert.ts";
import { isClusterError } from "../../base/errors.ts";
import type { ClusterApi } from "../backend/cluster-api.ts";
import type { Backend } from "../backend.ts";
import { Refusal } from "./refusal.ts";
import type { Rights } from "./rights.ts";
import { levelOf, scopeAt } from "./route-levels.ts";
import type { Deployer } from "./stack/deployer.ts";
import { stackBackend } from "./stack/stack-backend.ts";

/** An action's route and, if deployers may call that, the call on which the route's handler is authorized. */
type Action = readonly [
  method: string,
  pattern: string,
  call?: (cluster: ClusterApi, ref: string) => Promise<unknown>,
];

const update = "/services/{id}/update";
// A release is authorized again when its content is known.
const beginRelease: Action[2] = (cluster, stack) => cluster.listBuiltImages({ stack });

/** The requests that make up each action. It has no rules: those of the requests are applied to it. */
export const actions: Readonly<Record<ActionName, Action>> = {
  "service.update": ["POST", update, (cluster, ref) => updateService(cluster, ref, 1)],
  "service.scale": ["POST", update, (cluster, ref) => updateService(cluster, ref, 0)],
  "service.rollback": ["POST", update, rollBackService],
  "service.pause": ["POST", "/services/{id}/pause", (c, ref) => c.setUpdatePaused({ ref })],
  "stack.create": ["POST", "/stacks/{name}/releases"],
  "stack.deploy": ["POST", "/stacks/{name}/releases", beginRelease],
  "stack.rollback": ["POST", "/stacks/{name}/rollback", beginRelease],
  "stack.undo": ["POST", "/stacks/{name}/cancel", (c, stack) => c.cancelRelease({ stack })],
  "stack.remove": ["DELETE", "/stacks/{name}/objects", (c, stack) => c.removeStack({ stack })],
  // These create an object outside of all stacks.
  "network.create": ["POST", "/networks/create", (c) => c.createNetwork({})],
  "secret.create": ["POST", "/secrets/create", (c) => c.createSecret({})],
  "config.create": ["POST", "/configs/create", (c) => c.createConfig({})],
  "network.remove": ["DELETE", "/networks/{id}", (c, ref) => c.removeNetwork({ ref })],
  "secret.remove": ["DELETE", "/secrets/{id}", (c, ref) => c.removeSecret({ ref })],
  "config.remove": ["DELETE", "/configs/{id}", (c, ref) => c.removeConfig({ ref })],
  "config.read": ["GET", "/configs/{id}", (c, ref) => c.getConfig({ ref })],
  "volume.move": ["POST", "/swarm/volumes/{name}/move", (c, ref) => c.moveVolume({ ref })],
  "volume.backup": ["POST", "/swarm/volumes/{name}/backup", (c, ref) => c.backUpVolume({ ref })],
  "volume.restore": ["POST", "/swarm/volumes/{name}/restore", (c, ref) => c.restoreVolume({ ref })],
  "node.update": ["POST", "/nodes/{id}/update"],
  "node.remove": ["DELETE", "/nodes/{id}"],
  // The object is a service. Its tasks are authorized like a one-off command, unless they have an earlier spec.
  "task.exec": [
    "POST",
    "/tasks/{id}/exec",
    (c, serviceId) => c.startDetachedRun({ oneOff: { serviceId } }),
  ],
  "swarm.check": ["GET", "/swarm/check"],
};

/**
 * The `requested` actions that a user who is no administrator may take. Each runs through the authorization of a real
 * request, on a backend that changes nothing.
 */
export async function allowedActions(
  backend: Backend,
  rights: Rights,
  deployer: Deployer,
  requested: readonly string[],
): Promise<string[]> {
  const harmless = { ...backend, cluster: readOnly(backend.cluster) };
  const allowed: string[] = [];
  for (const text of requested) {
    const [name = "", ...rest] = text.split(":");
    if (!Object.hasOwn(actions, name)) continue;
    const [method, pattern, call] = actions[name as ActionName];
    const level = levelOf({ method, pattern });
    const scope = scopeAt(level, rights);
    if (scope === "none") continue;
    const { cluster } = stackBackend(harmless, deployer, level === "view" ? "read" : "deploy");
    try {
      if (scope === "stacks") await call?.(cluster, rest.join(":"));
      allowed.push(text);
    } catch (error) {
      const isUnknown =
        isClusterError(error, "NOT_FOUND") || isClusterError(error, "INVALID_ARGUMENT");
      if (!(error instanceof Refusal) && !isUnknown) throw error;
    }
  }
  return allowed;
}

/** Makes each distinct read once, and answers all other calls with an empty response. */
function readOnly(cluster: ClusterApi): ClusterApi {
  const responses = new Map<string, unknown>();
  return new Proxy(cluster, {
    get: (_, method: string) => (request: unknown) => {
      if (!/^(get|list)[A-Z]/.test(method)) return Promise.resolve({});
      const key = method + JSON.stringify(request);
      if (!responses.has(key))
        responses.set(key, Reflect.get(cluster, method).call(cluster, request));
      return responses.get(key);
    },
  });
}

// Without `restarts` the spec stays the same, which is authorized like a change of its replicas.
async function updateService(cluster: ClusterApi, ref: string, restarts: number) {
  const spec = must((await cluster.getService({ ref })).service?.spec, "the service's spec");
  const task = spec.task && { ...spec.task, forceUpdate: spec.task.forceUpdate + restarts };
  return await cluster.updateService({ serviceId: ref, spec: { ...spec, task } });
}

// `ref` is SERVICE or SERVICE:REVISION.
async function rollBackService(cluster: ClusterApi, ref: string) {
  const [serviceId = "", revision] = ref.split(":");
  const spec = (await cluster.getService({ ref: serviceId })).service?.spec ?? null;
  const rollbackTo = Number(revision) || 0;
  return await cluster.updateService({ serviceId, spec, rollback: true, rollbackTo });
}
