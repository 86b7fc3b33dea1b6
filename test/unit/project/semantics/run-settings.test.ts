import {
  composeServiceLabel,
  type OptionKey,
  optionLabels,
} from "../../../../src/api/syntax/compose-labels.ts";
import type { ServiceSpecJson } from "../../../../src/api/wire/service.ts";
import { having, partOf, table } from "../../../support/tables.ts";
import { amd, deployed, earlier, fails, gives, quiet, readUp, warns } from "./read-up.ts";

const option = (key: OptionKey, want: unknown) => gives({ labels: { [optionLabels[key]]: want } });

table("a container from Compose", (keys: string) => readUp([keys]), {
  "has the label of its service": [
    "",
    gives({ labels: { [composeServiceLabel]: "a" }, tmpfs: undefined }),
  ],
  "mounts a tmpfs once": ["tmpfs: [/t, /t]", gives({ tmpfs: ["/t"] })],
  "has no runtime of its own": ["runtime: kata", fails(/runtime of their node/)],
  "may drop the entrypoint": ["entrypoint: []", option("entrypoint", "none")],
  "may repeat its replicas": ["scale: 2, deploy: {replicas: 2}", quiet],
  "cannot contradict them": [
    "scale: 3, deploy: {replicas: 2}",
    fails(/differs from deploy.replicas/),
  ],
  "divides its quota by the period": [
    "cpu_quota: 1000, cpu_period: 2000",
    gives({ deploy: { resources: { limits: { cpus: /^0\.50*$/ } } } }),
  ],
  "has no limit for -1": ["pids_limit: -1", gives({ deploy: undefined })],
  "has CPU shares": ["cpu_shares: 512", option("cpu_shares", "512")],
  "has a soft memory limit": [
    "mem_reservation: 8m",
    option("mem_reservation", String(8 * 2 ** 20)),
  ],
  "may avoid swap": ["mem_swappiness: 0", option("mem_swappiness", "0")],
  "shares no IPC with a service": ["ipc: 'service:b'", fails(/private or host/)],
  "may use the host's users": ["userns_mode: host", option("userns_mode", "host")],
  "has hooks": ["post_start: [{command: warm}]", option("post_start", /"warm"/)],
  "gets no build from its platform": ["platform: linux/arm64", gives({ build: undefined })],
  "needs a known pull policy": ["pull_policy: often", fails(/must be always/)],
});

table("a wrong value under a key that stack deploy ignores", readUp, {
  "is an error for a new service": [["container_name: []"], fails(/must be a string/)],
  "is a warning for an earlier one": [["container_name: []", earlier], warns(/must be a string/)],
});

table("the default of restart", (keys: string) => readUp([keys]).a?.restart, {
  "lets a script end": ["command: x", "on-failure"],
  "is unchanged without a command": ["", undefined],
  "is unchanged with a health check": ["command: x, healthcheck: {test: x}", undefined],
  "is unchanged with replicas": ["command: x, deploy: {replicas: 2}", undefined],
});

const idle = "profiles: [p]";
const active = (...names: string[]) =>
  having({ errors: [], model: { services: names.map((name) => ({ name })) } });

table("a service with an inactive profile", readUp, {
  "is left out although it runs": [[[idle, ""], deployed()], active("b")],
  "is active with the empty profile": [["profiles: ['']"], active("a")],
  "cannot be required": [
    [[idle, "depends_on: {a: {condition: service_started, required: true}}"]],
    fails(/add --profile p/),
  ],
  "leaves its volumes out": [
    [[`${idle}, volumes: ['v:/v']`, ""], {}, "volumes: {v: {}}"],
    having({ model: { volumes: { v: undefined } } }),
  ],
  "causes no warning": [[[`${idle}, user: $UNSET`, ""]], quiet],
});

table("volumes_from", readUp, {
  "passes on inherited volumes": [
    [["volumes_from: [b]", "volumes_from: [c]", "volumes: [/v], scale: 2"]],
    gives({ volumes: [{ source: /^c/, target: "/v", read_only: undefined }] }),
  ],
  "needs volumes": [[["volumes_from: [b]", ""]], fails(/b has no volumes/)],
});

table("a variable in a compose file", readUp, {
  "is not read in a foreign extension": [["x-mine: $UNSET"], quiet],
  "is not read in a nested one": [["deploy: {x-mine: $UNSET}"], quiet],
  "is read in a label that looks like one": [
    ["labels: {x-mine: $SET}"],
    gives({ labels: { "x-mine": "1" } }),
  ],
  "is empty if it is not set": [["user: a$UNSET"], warns(/replaced by an empty string/)],
});

const awaits = "depends_on: {a: {condition: service_completed_successfully}}";

table("a script", readUp, {
  "runs once if it is awaited, also after stack deploy": [
    [["", awaits], earlier],
    gives({ deploy: { restart_policy: { condition: "none" } } }),
  ],
  "keeps its policy in the next deploy": [
    [
      "command: x",
      {
        deployedSpecs: [
          partOf<ServiceSpecJson>({
            Name: "s_a",
            TaskTemplate: { RestartPolicy: { Condition: "on-failure" } },
          }),
        ],
      },
    ],
    gives({ restart: "on-failure" }),
  ],
});

table(
  "--as-compose",
  (services: string) => readUp(["ipc: host", { ...earlier, convertsAll: true }, services]),
  {
    "applies the keys that were ignored": ["", option("ipc", "host")],
    "starts a service whose name begins with x-": ["  x-ray: {image: x}", active("a", "x-ray")],
  },
);

const scaled = "x-autoscale: 'min=1,max=2,cpu=70'";

table(
  "the volumes for anonymous mounts",
  (services: string[]) => Object.values(readUp([services]).model.volumes),
  {
    "are none with autoscaling": [[`volumes: [/v], ${scaled}`], []],
    "are none with autoscaling under deploy": [[`volumes: [/v], deploy: {${scaled}}`], []],
    "are one for all replicas if it is shared": [
      ["volumes: [/v], scale: 2", "volumes_from: [a]"],
      [{}],
    ],
  },
);

table("the needs of a service", readUp, {
  "include the file of its secret": [
    ["secrets: [k]", {}, "secrets: {k: {file: gone}}"],
    fails(/gone/),
  ],
  "include a node that allows devices": [
    ["devices: [/dev/a], device_cgroup_rules: ['c 1:3 r']"],
    warns(/--allow-devices/),
  ],
  "include a build for its variant": [
    ["build: ., platform: linux/amd64/v3", { nodes: [amd] }],
    having({ model: { services: [{ build: { platforms: ["linux/amd64/v3"] } }] } }),
  ],
  "exclude an inactive dependency that runs": [[[idle, awaits], deployed()], active("b")],
  "exclude a bound folder once it runs": [
    ["volumes: ['v:/v']", deployed(), "volumes: {v: {driver_opts: {o: bind, device: data}}}"],
    quiet,
  ],
});
