import type { DryRunService } from "../../gen/skep/DryRunService.ts";
import { readJson } from "../http/body.ts";
import { ok, type Reply } from "../http/reply.ts";
import type { RestContext, RestRequest, Route } from "../http/request.ts";
import { readSecretSpec } from "../translate/cluster/secret.ts";
import { JsonObject } from "../translate/fields/json-object.ts";
import { readServiceSpec } from "../translate/services/service-spec.ts";
import type { DryRunResponseJson, DryRunServiceJson } from "../wire/dry-run.ts";

/** POST /services/dry-run, which is not part of Docker's API. It shows where the tasks of services would run. */
export const dryRunRoutes: readonly Route[] = [
  { method: "POST", pattern: "/services/dry-run", handler: dryRun, cluster: true },
];

async function dryRun(request: RestRequest, { backend }: RestContext): Promise<Reply> {
  const body = new JsonObject(await readJson(request));
  const { services, changedSecrets } = await backend.cluster.dryRun({
    services: body.list("Services", readServiceSpec),
    removedServiceIds: body.texts("RemovedServices"),
    secrets: body.list("Secrets", readSecretSpec),
  });
  const answer: DryRunResponseJson = {
    Services: services.map(serviceJson),
    ChangedSecrets: changedSecrets,
  };
  return ok(answer);
}

function serviceJson(service: DryRunService): DryRunServiceJson {
  const { name, tasks, unplaced, refusal, warnings, volumeNotes } = service;
  return {
    Name: name,
    Tasks: tasks.map(({ slot, nodeId, hostname, kept }) => ({
      Slot: slot,
      NodeID: nodeId,
      Hostname: hostname,
      Kept: kept,
    })),
    Unplaced: unplaced.map(({ count, explanation }) => ({
      Count: count,
      Explanation: explanation,
    })),
    Refusal: refusal,
    Warnings: warnings,
    VolumeNotes: volumeNotes,
  };
}
