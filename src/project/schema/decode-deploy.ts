import { deployKeys, reservationKeys } from "../../api/fields/compose-service-keys.ts";
import { canaryShareShape, readCanaryShare } from "../../api/syntax/canary-share.ts";
import {
  anyText,
  choice,
  type Decode,
  decoder,
  flag,
  integer,
  list,
  mapOf,
  nonEmptyText,
  record,
  textOrNumber,
} from "../fields/decode.ts";
import { decodersOf } from "../fields/field-keys.ts";
import { lenient } from "../fields/lenient.ts";
import {
  healthFields,
  limitFields,
  placementFields,
  reservationFields,
  restartFields,
  rollbackFields,
  updateFields,
} from "../fields/service-fields.ts";
import { autoscale } from "./decode-autoscale.ts";
import { deviceRequests } from "./decode-privileges.ts";

const canaryShare: Decode<string> = decoder(canaryShareShape, (tree, path, problems) => {
  const text = anyText(tree, path, problems);
  if (text === undefined || text === "off" || readCanaryShare(text) !== undefined) return text;
  problems.error(tree.location, `${path} must be ${canaryShareShape}, not "${text}"`);
  return undefined;
});

/** Decodes `deploy` of a service. */
export const deploy = record(
  {
    mode: choice("replicated", "global", "replicated-job", "global-job"),
    endpoint_mode: choice("vip", "dnsrr"),
    replicas: integer(),
    "x-autoscale": autoscale,
    labels: mapOf(anyText, ""),
    update_config: record({
      ...decodersOf(updateFields),
      "x-canary": lenient(canaryShare),
      "x-probe": lenient(flag),
    }),
    rollback_config: record(decodersOf(rollbackFields)),
    resources: record({
      limits: record(decodersOf(limitFields)),
      reservations: record(
        {
          ...decodersOf(reservationFields),
          devices: deviceRequests,
          generic_resources: list(
            record({
              discrete_resource_spec: record({ kind: nonEmptyText, value: integer() }),
              named_resource_spec: record({ kind: nonEmptyText, value: textOrNumber }),
            }),
          ),
        },
        reservationKeys,
      ),
    }),
    restart_policy: record(decodersOf(restartFields)),
    placement: record({
      constraints: list(nonEmptyText),
      preferences: list(record({ spread: nonEmptyText })),
      ...decodersOf(placementFields),
    }),
  },
  deployKeys,
);

/** Decodes `healthcheck` of a service. */
export const healthcheck = record({
  test: decoder(
    "a string, or a list that begins with NONE, CMD or CMD-SHELL",
    (tree, path, problems) => {
      if (tree.kind === "scalar" && typeof tree.value === "string")
        return ["CMD-SHELL", tree.value];
      const words = list(textOrNumber)(tree, path, problems);
      if (words === undefined || words.length === 0) return words;
      if (["NONE", "CMD", "CMD-SHELL"].includes(words[0] ?? "")) return words;
      problems.error(
        tree.location,
        `${path} must begin with NONE, CMD or CMD-SHELL, or be a string`,
      );
      return undefined;
    },
  ),
  ...decodersOf(healthFields),
  disable: flag,
});
