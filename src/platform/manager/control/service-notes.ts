import type { Service } from "../../../gen/skep/Service.ts";
import { hiddenRouteWarnings } from "../../../manager/allocator/hidden-routes.ts";
import type { ControlDeps, ControlMethods } from "../../../manager/control/methods.ts";
import { withJobFailure } from "../../../manager/orchestrator/modes/job-failure.ts";
import { idleSettingWarnings } from "../../../model/idle-settings.ts";
import { proxyGapWarnings } from "../../../model/proxy-gap.ts";
import { rollbackWarnings } from "../../../model/rollback-settings.ts";
import { privilegeWarnings } from "../../../model/withheld-keys.ts";
import type { StoreView } from "../../../store/store-view.ts";
import { awaitRouteWarnings } from "./routes.ts";

type NotedMethods = Pick<
  ControlMethods,
  "getService" | "listServices" | "createService" | "updateService"
>;

/** Adds to the answers about services what is not stored: that a job has failed, and warnings about settings. */
export function withServiceNotes<M extends NotedMethods>(methods: M, deps: ControlDeps): M {
  const { store } = deps;
  const noted = (service: Service) => withJobFailure(withoutRecords(service), store.view());
  const notes: NotedMethods = {
    async getService(request) {
      const answer = await methods.getService(request);
      return { ...answer, service: answer.service && noted(answer.service) };
    },
    async listServices(request) {
      const answer = await methods.listServices(request);
      return { ...answer, services: answer.services.map(noted) };
    },
    createService: async (request) => warned(await methods.createService(request), deps),
    updateService: async (request) => warned(await methods.updateService(request), deps),
  };
  return { ...methods, ...notes };
}

/** The records of failures are large, and have a call of their own. */
function withoutRecords(service: Service): Service {
  return service.failures ? { ...service, failures: null } : service;
}

async function warned<A extends { service: Service | null; warnings: string[] }>(
  answer: A,
  deps: ControlDeps,
): Promise<A> {
  const more = settingWarnings(deps.store.view(), answer.service);
  const ofRoutes = await awaitRouteWarnings(answer.service, deps);
  return { ...answer, warnings: [...answer.warnings, ...more, ...ofRoutes] };
}

/** The warnings about settings that do not work together, or that no node allows. */
export function settingWarnings(view: StoreView, service: Service | null): string[] {
  const { spec = null, previousSpec = null } = service ?? {};
  const more = [rollbackWarnings, idleSettingWarnings, proxyGapWarnings].flatMap((warningsOf) =>
    spec === null ? [] : warningsOf(spec, previousSpec),
  );
  return [
    ...more,
    ...privilegeWarnings(spec, view.all("node")),
    ...hiddenRouteWarnings(view, service),
  ];
}
