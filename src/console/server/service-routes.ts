import type { ServiceSpecJson } from "../../api/wire/service.ts";
import { changeImage } from "../../operations/services/change-image.ts";
import { restartServices } from "../../operations/services/restart-services.ts";
import {
  previewRollback,
  resumeUpdate,
  rollBackService,
} from "../../operations/services/revisions.ts";
import { scaleServices } from "../../operations/services/scale-services.ts";
import { updateService } from "../../operations/services/write-service.ts";
import { withSkepLabels } from "../../project/values/skep-labels.ts";
import { countField, flagField, optionalField, textField } from "./fields.ts";
import type { JsonRoute } from "./route.ts";
import { answersOf } from "./run-operation.ts";

/** The changes of the service `id`. None waits, because the service's page shows the progress. */
export const serviceRoutes: Readonly<Record<string, JsonRoute>> = {
  "/console/service/scale": async ({ session, body }) =>
    scaleServices(
      session,
      [{ name: idOf(body), replicas: countField(body, "replicas") }],
      optionsOf(body),
    ),
  "/console/service/autoscale": async ({ session, body }) => {
    const autoscale = textField(body, "policy");
    const change = (spec: ServiceSpecJson) => ({
      ...spec,
      Labels: withSkepLabels(spec.Labels, { autoscale }),
    });
    return updateService(session, idOf(body), change, optionsOf(body));
  },
  "/console/service/image": async ({ session, body }) =>
    changeImage(session, idOf(body), textField(body, "image"), {
      ...optionsOf(body),
      withRegistryAuth: flagField(body, "withRegistryAuth"),
      mayBeUnknown: flagField(body, "mayBeUnknown"),
    }),
  "/console/service/restart": async ({ session, body }) =>
    restartServices(session, [idOf(body)], optionsOf(body)),
  "/console/service/resume": async ({ session, body }) =>
    resumeUpdate(session, idOf(body), optionsOf(body)),
  "/console/service/rollback-preview": async ({ session, body }) =>
    previewRollback(session, idOf(body), optionalField(body, "to", countField)),
  "/console/service/rollback": async ({ session, body }) =>
    rollBackService(session, idOf(body), {
      ...optionsOf(body),
      to: optionalField(body, "to", countField),
      ifRevision: optionalField(body, "ifRevision", countField),
      restoreValues: flagField(body, "restoreValues"),
    }),
};

function idOf(body: unknown): string {
  return textField(body, "id");
}

function optionsOf(body: unknown) {
  return { ...answersOf(body), detach: true };
}
