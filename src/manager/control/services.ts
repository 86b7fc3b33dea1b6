import { ClusterError } from "../../base/errors.ts";
import { newId } from "../../base/ids.ts";
import type { Service } from "../../gen/skep/Service.ts";
import { stackOfSpec } from "../../model/releases.ts";
import { isReplicated } from "../../model/service-mode.ts";
import { withStopped } from "../../model/stopped-service.ts";
import { validateServiceSpec } from "../../model/validate/service.ts";
import {
  checkRollback,
  checkServiceEdit,
} from "../../platform/manager/data/handover/check-edit.ts";
import { endHolds, holdBack } from "../../platform/manager/data/handover/hold-back.ts";
import { Holdings } from "../../platform/manager/images/holdings.ts";
import { noteByHand } from "../../platform/manager/releases/by-hand.ts";
import { admitRemoval, admitService } from "../../platform/manager/stacks/expiry/admit.ts";
import type { Transaction } from "../../store/store-view.ts";
import { checkVersion, isPendingDelete, required, resolve } from "../common/resolve.ts";
import { matchesService } from "./filters.ts";
import type { ControlDeps, ControlMethods } from "./methods.ts";
import { countTasks } from "./service-counts.ts";
import { earlierVersionWarnings } from "./service-references.ts";
import {
  imageAndPortWarnings,
  writeNewService,
  writeRemoval,
  writeUpdate,
} from "./write-service.ts";

type ServiceMethods = Pick<
  ControlMethods,
  | "getService"
  | "listServices"
  | "createService"
  | "updateService"
  | "removeService"
  | "listServiceCounts"
  | "rebalanceService"
>;

/** Control methods for services. */
export function serviceMethods(deps: ControlDeps): ServiceMethods {
  const { store, readBarrier, clock, random } = deps;
  const explained = (service: Service): Service => deps.autoscaler?.()?.explain(service) ?? service;
  const holdings = new Holdings();
  function written(id: string, specWarnings: readonly string[]) {
    const view = store.view();
    const service = view.get("service", id) ?? null;
    const context = { view, holdings, nowMs: clock.now() };
    return { service, warnings: [...specWarnings, ...imageAndPortWarnings(context, service)] };
  }
  return {
    async getService({ ref }) {
      await readBarrier();
      return { service: explained(resolve(store.view(), "service", ref)) };
    },
    async listServices({ filters }) {
      await readBarrier();
      const services = [...store.view().all("service")].filter(
        (service) => !isPendingDelete(service) && matchesService(filters, service),
      );
      return { services: services.map(explained) };
    },
    async createService({ spec, dockerDeploy }) {
      const wanted = required(spec, "the service's spec");
      validateServiceSpec(wanted);
      const id = newId(random);
      const warnings = await store.update((tx) => {
        admitService(tx, stackOfSpec(wanted));
        const ofData = checkServiceEdit(tx, wanted);
        const ofSpec = writeNewService(tx, id, wanted, clock.now());
        if (dockerDeploy) holdBack(tx, id, dockerDeploy);
        return [...ofData, ...ofSpec];
      });
      return written(id, warnings);
    },
    async updateService(request) {
      const wanted = request.rollback ? null : required(request.spec, "the service's spec");
      if (wanted !== null) validateServiceSpec(wanted);
      const { id, warnings } = await store.update((tx) => {
        const service = resolve(tx, "service", request.serviceId);
        checkVersion(service, request.version);
        const change = { spec: wanted, registryAuthFrom: request.registryAuthFrom };
        const ofData = wanted === null ? checkRollback(tx, service) : checkServiceEdit(tx, wanted);
        const ofSpec = writeUpdate(
          tx,
          withStopped(service, false, clock.now()),
          change,
          clock.now(),
        );
        endHolds(tx, service.id, request.dockerDeploy);
        noteByHand(tx, "service", service.spec, request.byHand, clock.now());
        // Clients wait for the tasks of an update, so it ends a stop.
        if (service.stopped)
          ofSpec.push(`service ${service.spec?.annotations?.name} was stopped, and starts again`);
        const ofFiles = request.rollback ? earlierVersionWarnings(tx, service.previousSpec) : [];
        return { id: service.id, warnings: [...ofData, ...ofSpec, ...ofFiles] };
      });
      return written(id, warnings);
    },
    async removeService({ ref, byHand }) {
      await store.update((tx) => {
        noteByHand(tx, "service", resolve(tx, "service", ref).spec, byHand, clock.now());
        removeService(tx, ref);
      });
      return {};
    },
    async rebalanceService({ ref }) {
      await store.update((tx) => {
        const service = resolve(tx, "service", ref);
        checkReplicated(service);
        if (!service.rebalancing && !service.stopped)
          tx.update("service", { ...service, rebalancing: true });
      });
      return {};
    },
    async listServiceCounts({ serviceIds }) {
      await readBarrier();
      const view = store.view();
      const services = serviceIds.flatMap((id) => view.get("service", id) ?? []);
      return { counts: services.map((service) => countTasks(view, service, clock.now())) };
    },
  };
}

export function removeService(tx: Transaction, ref: string): void {
  const service = resolve(tx, "service", ref);
  admitRemoval(tx, stackOfSpec(service.spec));
  writeRemoval(tx, service);
  endHolds(tx, service.id);
}

// Other services cannot be moved: a global one has a task on each node, and tasks of a job end by themselves.
function checkReplicated(service: Service): void {
  if (isReplicated(service)) return;
  const name = service.spec?.annotations?.name ?? service.id;
  throw new ClusterError(
    "FAILED_PRECONDITION",
    `service ${name} cannot be rebalanced: only replicated services can`,
  );
}
