import type { ControlClient } from "../../gen/skep/Control.ts";
import type { Service } from "../../gen/skep/Service.ts";
import type { UnaryApi } from "../../rpc/api.ts";
import { migrateRelease, migrateService } from "../../store/migrations/migrate.ts";
import { withTaskReason } from "../../store/migrations/reasons.ts";

type Api = UnaryApi<ControlClient>;

/**
 * A leader of 0.8.0 answers with its objects as they were stored, so they are converted like those of its entries. Tasks
 * only get their reasons, since no caller reads their classification.
 */
export function withMigratedResponses(api: Api): Api {
  return {
    ...api,
    getService: (request) => api.getService(request).then(withMigratedService),
    updateService: (request) => api.updateService(request).then(withMigratedService),
    async listServices(request) {
      const response = await api.listServices(request);
      return { ...response, services: response.services.map(migrateService) };
    },
    async getTask(request) {
      const response = await api.getTask(request);
      return { ...response, task: response.task && withTaskReason(response.task) };
    },
    async listTasks(request) {
      const response = await api.listTasks(request);
      return { ...response, tasks: response.tasks.map(withTaskReason) };
    },
    async createRelease(request) {
      const response = await api.createRelease(request);
      return { ...response, release: response.release && migrateRelease(response.release) };
    },
    async listReleases(request) {
      const response = await api.listReleases(request);
      return { ...response, releases: response.releases.map(migrateRelease) };
    },
  };
}

function withMigratedService<Response extends { service: Service | null }>(
  response: Response,
): Response {
  return { ...response, service: response.service && migrateService(response.service) };
}
