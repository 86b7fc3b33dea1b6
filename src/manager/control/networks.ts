import { because } from "../../api/syntax/reasons/kinds.ts";
import { ClusterError, failedPrecondition } from "../../base/errors.ts";
import { newId } from "../../base/ids.ts";
import type { Network } from "../../gen/skep/Network.ts";
import type { NetworkSpec } from "../../gen/skep/NetworkSpec.ts";
import type { Task } from "../../gen/skep/Task.ts";
import { isAttachment } from "../../model/networks/attachment.ts";
import { withSwarmEncryption } from "../../model/networks/encrypted-network.ts";
import { encryptsAll } from "../../model/networks/network-settings.ts";
import { routesOfNodes } from "../../model/networks/node-routes.ts";
import { specName } from "../../model/object-name.ts";
import { isRouted } from "../../model/routes/service-routes.ts";
import { atLeast, isTerminal } from "../../model/task-state.ts";
import { validateNetworkSpec } from "../../model/validate/network.ts";
import type { StoreView, Transaction } from "../../store/store-view.ts";
import { hiddenRouteText } from "../allocator/hidden-routes.ts";
import { networkUsage } from "../allocator/network-usage.ts";
import { isIngress } from "../allocator/pass-networks.ts";
import { requireLeaderComponent } from "../common/not-leader.ts";
import { isPendingDelete, nameConflict, required, resolve } from "../common/resolve.ts";
import { networkSubject, setNetworkEncryption } from "../encryption/switch-encryption.ts";
import { preflightTunnel } from "../encryption/tunnel-preflight.ts";
import { checkNetwork } from "../network-check/check-network.ts";
import { servicesThatNeed, specToReturnTo } from "../orchestrator/needed-objects.ts";
import { checkSubnetsFree } from "./check-subnets.ts";
import { matchesAnnotated } from "./filters.ts";
import type { ControlDeps, ControlMethods } from "./methods.ts";
import { withFreedName } from "./removed-name.ts";

/** Control methods for networks. */
export function networkMethods(deps: ControlDeps) {
  const { store, readBarrier, random, clock } = deps;
  return {
    async getNetwork({ ref, withUsage }) {
      await readBarrier();
      const network = resolve(store.view(), "network", ref);
      return { network, usage: withUsage ? networkUsage(store.view(), network) : [] };
    },
    async listNetworks({ filters }) {
      await readBarrier();
      const networks = [...store.view().all("network")].filter(
        (network) =>
          !isPendingDelete(network) &&
          matchesAnnotated(filters, network.id, network.spec?.annotations),
      );
      return { networks };
    },
    async createNetwork({ spec }) {
      const requested = required(spec, "the network's spec");
      validateNetworkSpec(requested);
      const id = newId(random);
      await store.update((tx) => writeNewNetwork(tx, id, requested));
      const view = store.view();
      const network = view.get("network", id) ?? null;
      const warning = network && hiddenRouteText(view, network, routesOfNodes(view.all("node")));
      return { network, ...(warning && { warning }) };
    },
    async updateNetwork({ ref, encrypted }) {
      await readBarrier();
      const network = resolve(store.view(), "network", ref);
      if (encrypted) await preflightTunnel([network], networkSubject(network), deps);
      await store.update((tx) =>
        setNetworkEncryption(tx, resolve(tx, "network", network.id), encrypted),
      );
      return {};
    },
    async removeNetwork({ ref }) {
      await store.update((tx) => removeNetwork(tx, ref));
      return {};
    },

    async checkNetwork(request) {
      await readBarrier();
      const commands = requireLeaderComponent(deps.probeCommands?.());
      return await checkNetwork(request, { store, commands, random, clock });
    },
  } satisfies Partial<ControlMethods>;
}

/** Throws FAILED_PRECONDITION if the network is in use. */
export function removeNetwork(tx: Transaction, ref: string): void {
  const network = resolve(tx, "network", ref);
  checkUnused(tx, network);
  if (hasLiveTasks(tx, network.id)) {
    // The network reaper removes it after its last task. The name can be used again immediately.
    tx.update("network", { ...network, pendingDelete: true, spec: withFreedName(network) });
  } else {
    tx.remove("network", network.id);
  }
}

/** Creates a network. The caller must have validated the spec. */
export function writeNewNetwork(tx: Transaction, id: string, requested: NetworkSpec): void {
  const spec = withSwarmEncryption(requested, encryptsAll(tx.cluster()?.spec));
  const name = specName(spec);
  if (tx.byName("network", name) !== undefined) throw nameConflict("network", name);
  if (spec.ingress) checkNoIngress(tx);
  checkSubnetsFree(tx, { id, spec });
  tx.create("network", { id, spec });
}

/** Whether any task on the network has not ended yet. */
export function hasLiveTasks(view: StoreView, networkId: string): boolean {
  for (const task of view.all("task")) {
    if (isTerminal(task.status?.state ?? "NEW")) continue;
    if (task.networks.some((attachment) => attachment.networkId === networkId)) return true;
  }
  return false;
}

function checkNoIngress(view: StoreView): void {
  const ingress = [...view.all("network")].find(isIngress);
  if (ingress === undefined) return;
  const name = ingress.spec?.annotations?.name ?? ingress.id;
  throw new ClusterError("ALREADY_EXISTS", `ingress network (${name}) is already present`);
}

function checkUnused(view: StoreView, network: Network): void {
  const [dependent] = servicesThatNeed(
    view,
    view.servicesUsingNetwork(network.id),
    ({ networks }) => networks.some(({ target }) => target === network.id),
  );
  if (dependent !== undefined) {
    throw new ClusterError(
      "FAILED_PRECONDITION",
      `network ${network.id} is in use by service ${dependent.service.id}${dependent.note}`,
      because("in-use"),
    );
  }
  // Standalone containers join a network through attachment tasks, which have no service id.
  for (const task of view.tasksOfService("")) {
    // The message is Docker's.
    if (isAttachment(task) && isAttachedTo(task, network.id)) {
      throw new ClusterError(
        "FAILED_PRECONDITION",
        `network ${network.id} is in use by task ${task.id}`,
        because("in-use"),
      );
    }
  }
  if (network.spec?.ingress !== true) return;
  for (const service of view.all("service")) {
    // A rollback may restore an earlier spec, so that spec counts too.
    const specs = [service.spec, specToReturnTo(service)];
    const ports = specs.flatMap((spec) => spec?.endpoint?.ports ?? []);
    const needsIngress =
      specs.some(isRouted) || ports.some((port) => port.publishMode === "INGRESS");
    if (!isPendingDelete(service) && needsIngress) {
      throw failedPrecondition(
        `ingress network cannot be removed because service ${service.id} depends on it`,
      );
    }
  }
}

function isAttachedTo({ spec, status, desiredState }: Task, networkId: string): boolean {
  if (isTerminal(status?.state ?? "NEW") || atLeast(desiredState, "SHUTDOWN")) return false;
  return spec?.networks.some(({ target }) => target === networkId) ?? false;
}
