import { optionLabels } from "../../../src/api/syntax/compose-labels.ts";
import { privilegeLabels } from "../../../src/api/syntax/privileges/privilege-labels.ts";
import { must } from "../../../src/base/assert.ts";
import type { MountInput } from "../../../src/gen/skep/Mount.ts";
import type { ResourcesInput } from "../../../src/gen/skep/Resources.ts";
import type { TaskSpecInput } from "../../../src/gen/skep/TaskSpec.ts";
import type { MountSpec } from "../../../src/runtime/container-spec.ts";
import { completeObject } from "../../../src/store/object-codecs.ts";
import { planContainer, taskMounts } from "../../../src/worker/executor/plan-container.ts";
import { planPrivileges } from "../../../src/worker/executor/plan-privileges.ts";
import { nodeStorage } from "../../../src/worker/executor/task-storage.ts";
import { aTask } from "../../support/fakes/builders.ts";
import { aFile, aHost, aTaskSpecMounting } from "../../support/fakes/states.ts";
import { having, type Parts, partOf, refused, table } from "../../support/tables.ts";

const image = {
  entrypoint: ["/entry"],
  cmd: [],
  env: [],
  workingDir: "",
  user: "",
  labels: {},
  exposedPorts: [],
  volumes: [],
  stopSignal: "",
};
const offers = {
  allowsPrivileged: true,
  allowsDevices: true,
  devices: [0, 1].map((n) => `nvidia.com/gpu=${n}`),
};
const node = must(aHost(1, { offers }).description, "the description");
const plan = (container: TaskSpecInput["container"], limits = {}) =>
  planContainer({
    task: aTask({ spec: { container: { ...container }, resources: { limits } } }),
    nodeId: "node1",
    node,
    image,
    layerPaths: [],
    networkNamespacePath: undefined,
    mounts: [],
    secrets: new Map([["s", completeObject("secret", aFile("key", "text"))]]),
    configs: new Map([["c", completeObject("config", aFile("conf"))]]),
    isComplete: true,
    host: { hosts: "", resolvConf: "", gateway: "" },
  });
const option = (key: keyof typeof optionLabels, value: string) => ({
  labels: { [optionLabels[key]]: value },
});
const secret = (name: string) => ({
  secrets: [{ secretId: "s", secretName: "key", file: { name } }],
});

table("the container of a task", plan, {
  "is on the host's network without a namespace": [
    {},
    having({ hostNetwork: true, init: false, oomScoreAdj: undefined }),
  ],
  "may have no network": [option("network_mode", "none"), having({ hostNetwork: false })],
  "has the host's name in its UTS namespace": [
    option("uts", "host"),
    having({ hostname: "host1", hostOptions: { hostUsers: undefined } }),
  ],
  "may drop the image's entrypoint": [
    { ...option("entrypoint", "none"), args: ["ls"] },
    having({ args: ["ls"] }),
  ],
  "needs a command then": [option("entrypoint", "none"), refused(/has no command/)],
  "runs its command under its own name, without a terminal": [
    {},
    having({ isIdle: undefined, user: "", hostname: /^(?!host1$)/, env: [/^PATH=/, /^HOSTNAME=/] }),
  ],
  "takes an init and an OOM score": [
    { init: "true", oomScoreAdj: 5 },
    having({ init: true, oomScoreAdj: 5 }),
  ],
  "names its terminal": [{ tty: true }, having({ env: [/^PATH=/, /^HOSTNAME=/, "TERM=xterm"] })],
  "has a secret under its name": [
    secret(""),
    having({ files: [{ path: "/run/secrets/key" }], secretEnv: undefined }),
  ],
  "has it at an absolute target": [secret("/etc/key"), having({ files: [{ path: "/etc/key" }] })],
  "has it as a variable instead": [
    secret("env:KEY"),
    having({ files: [], secretEnv: { KEY: "text" } }),
  ],
  "gets no file for an archive of project files": [secret("files:/app"), having({ files: [] })],
  "has a config under its name": [
    { configs: [{ configId: "c", configName: "conf" }] },
    having({ files: [{ path: "/conf" }] }),
  ],
});

table("the limits of a container", (limits: ResourcesInput) => plan({}, limits).resources, {
  "omit zeros": [{}, {}],
  "are those of its task": [
    { memoryBytes: 1, nanoCpus: 2, pids: 3 },
    { memoryBytes: 1, nanoCpus: 2, pids: 3 },
  ],
});

table(
  "the limit of memory and swap",
  (text: string) =>
    plan(option("memswap_limit", text), { memoryBytes: 2e7 }).resources.memorySwapBytes,
  {
    "follows its label": ["30000000", 3e7],
    "is at least that of memory": ["10000000", 2e7],
    "may be lifted": ["-1", -1],
  },
);

table(
  "the volume options of a mount",
  (given: MountInput) =>
    taskMounts(aTask({ spec: aTaskSpecMounting("data", given) }), "node1", node)[0]?.volume,
  {
    "may be absent": [{}, null],
    "are filled in": [
      { volume: { labels: { a: "{{.Node.ID}}" } } },
      having({ labels: { a: "node1" } }),
    ],
  },
);

const gpu = { labels: { [privilegeLabels.gpus]: "1" } };

table(
  "the privileges of a task",
  ([container, kind = "", value = ""]: [TaskSpecInput["container"], string?, string?]) =>
    planPrivileges(
      aTask({
        spec: { container: { ...container } },
        assignedGenericResources: [{ named: { kind, value } }],
      }),
      node,
    ),
  {
    "may open the system paths": [
      [{ labels: { [privilegeLabels.security_opt]: "systempaths=unconfined" } }],
      having({
        noNewPrivileges: undefined,
        hostOptions: { maskedPaths: [], readonlyPaths: [], hostUsers: undefined },
      }),
    ],
    "may lift seccomp and forbid new ones": [
      [{ privileges: { seccompMode: "unconfined", noNewPrivileges: true } }],
      having({
        noNewPrivileges: true,
        hostOptions: { seccomp: "unconfined", maskedPaths: undefined },
      }),
    ],
    "may have a seccomp profile": [
      [
        {
          privileges: {
            seccompMode: "custom",
            seccompProfile: Buffer.from(JSON.stringify({ defaultAction: "SCMP_ACT_LOG" })),
          },
        },
      ],
      having({ hostOptions: { seccomp: { defaultAction: "SCMP_ACT_LOG" } } }),
    ],
    "include the host's users if it is privileged": [
      [{ labels: { [privilegeLabels.privileged]: "true" } }],
      having({ privileged: true, hostOptions: { hostUsers: true } }),
    ],
    "are none by default": [[{}], {}],
    "name the reserved GPU": [[gpu, "GPU", "1"], having({ hostOptions: { gpus: ["1"] } })],
    "ignore other resources": [[gpu, "SSD", "1"], having({ hostOptions: { gpus: 1 } })],
    "ignore a GPU that the node lacks": [[gpu, "GPU", "7"], having({ hostOptions: { gpus: 1 } })],
  },
);

table(
  "a task may restart without a leader",
  (mount: Parts<MountSpec>) => nodeStorage(partOf({})).mayRestart(aTask(), [partOf(mount)]),
  {
    "with a bind mount": [{}, true],
    "with a volume of its node": [{ volume: "data", isManaged: true }, true],
    "if it only reads a plugin's volume": [{ volume: "data", readOnly: true }, true],
    "not if it writes one": [{ volume: "data" }, false],
  },
);
