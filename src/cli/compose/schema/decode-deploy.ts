import {
  anyText,
  bytes,
  choice,
  cpus,
  type Decode,
  decoder,
  duration,
  flag,
  integer,
  list,
  mapOf,
  nonEmptyText,
  ratio,
  record,
  textOrNumber,
} from "./decode.ts";
import { autoscale } from "./decode-autoscale.ts";

const updateFields = {
  parallelism: integer(),
  delay: duration,
  monitor: duration,
  max_failure_ratio: ratio,
  order: choice("stop-first", "start-first"),
};

/** A size as a string of bytes, which is how `docker stack config` prints it. */
const memory: Decode<string> = decoder(bytes.shape, (tree, path, problems) => {
  const count = bytes(tree, path, problems);
  return count === undefined ? undefined : String(count);
});

const resourceFields = { cpus, memory };

/** Decodes `deploy` of a service. */
export const deploy = record(
  {
    mode: choice("replicated", "global", "replicated-job", "global-job"),
    endpoint_mode: choice("vip", "dnsrr"),
    replicas: integer(),
    "x-autoscale": autoscale,
    labels: mapOf(anyText, ""),
    update_config: record({
      ...updateFields,
      failure_action: choice("pause", "continue", "rollback"),
    }),
    rollback_config: record({ ...updateFields, failure_action: choice("pause", "continue") }),
    resources: record({
      limits: record({ ...resourceFields, pids: integer() }),
      reservations: record(
        {
          ...resourceFields,
          generic_resources: list(
            record({
              discrete_resource_spec: record({ kind: nonEmptyText, value: integer(1) }),
              named_resource_spec: record({ kind: nonEmptyText, value: textOrNumber }),
            }),
          ),
        },
        { devices: "reserve a generic resource that the nodes offer (generic_resources)" },
      ),
    }),
    restart_policy: record({
      condition: choice("none", "on-failure", "any"),
      delay: duration,
      max_attempts: integer(),
      window: duration,
    }),
    placement: record({
      constraints: list(nonEmptyText),
      preferences: list(record({ spread: nonEmptyText })),
      max_replicas_per_node: integer(),
    }),
  },
  { job: "" },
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
  interval: duration,
  timeout: duration,
  retries: integer(),
  start_period: duration,
  start_interval: duration,
  disable: flag,
});
