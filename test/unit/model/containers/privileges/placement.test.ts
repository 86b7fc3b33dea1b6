import assert from "node:assert/strict";
import { must } from "../../../../../src/base/assert.ts";
import type { ContainerSpecInput } from "../../../../../src/gen/skep/ContainerSpec.ts";
import type { NodeInput } from "../../../../../src/gen/skep/Node.ts";
import type { NodeOffersInput } from "../../../../../src/gen/skep/NodeOffers.ts";
import type { ServiceSpecInput } from "../../../../../src/gen/skep/ServiceSpec.ts";
import { type Deployment, withheldKeys } from "../../../../../src/model/withheld-keys.ts";
import {
  privilegeSettingsOf,
  removePrivilege,
  setPrivileges,
} from "../../../../../src/project/values/privilege-settings.ts";
import { nodeInfoOf } from "../../../../../src/scheduler/node-info.ts";
import { schedule } from "../../../../../src/scheduler/schedule.ts";
import { planPrivileges } from "../../../../../src/worker/executor/plan-privileges.ts";
import { aNode, aServiceSpec, aTask, aTaskSpec } from "../../../../support/fakes/builders.ts";

const node = (id: string, offers: NodeOffersInput = {}, more: NodeInput = {}) =>
  aNode({ id, description: { hostname: id, offers }, ...more });
const asking = (labels: Record<string, string>): ContainerSpecInput => ({
  image: "x",
  labels: Object.fromEntries(Object.entries(labels).map(([key, one]) => [`io.skep.${key}`, one])),
});
const task = (id: string, container: ContainerSpecInput) =>
  aTask({
    id,
    serviceId: id,
    nodeId: "",
    spec: aTaskSpec({ container }),
    status: { state: "PENDING" },
  });

describe("the nodes of tasks with privileges", () => {
  const nodes = [
    node("a", { remapsUsers: true }),
    node("b", { allowsDevices: true, remapsUsers: true, devices: ["/dev/dri", "a.com/gpu=0"] }),
    node("c", { allowsPrivileged: true, apparmorProfiles: ["web"] }),
  ];
  const rows: [Record<string, string>, RegExp][] = [
    [{ privileged: "true" }, /^c$/],
    [{ devices: "/dev/dri/:/dev/x:rw,a.com/gpu=0" }, /^b$/],
    [{ devices: "/opt/node" }, /^b$/],
    [{ gpus: "1" }, /^b$/],
    [{ pid: "host" }, /^c$/],
    [{ "security-opt": "apparmor=web" }, /^c$/],
    [
      { devices: "/dev/fuse" },
      /--allow-devices on 2 nodes.*the device \/dev\/fuse is missing on 1/,
    ],
    [{ gpus: "2" }, /no CDI file has the GPUs for gpus=2 on 1 node/],
  ];
  // All in one pass, which must not share the candidates of different tasks.
  const result = () =>
    schedule({
      tasks: rows.map(([labels], index) => task(`t${index}`, asking(labels))),
      nodes: nodes.map((one) => nodeInfoOf(one, [])),
      nowMs: 0,
    });
  for (const [index, [labels, want]] of rows.entries()) {
    it(`for ${JSON.stringify(labels)}`, () => {
      const { assignments, unplaced } = result();
      const isOwn = ({ taskId }: { taskId: string }) => taskId === `t${index}`;
      assert.match(
        assignments.find(isOwn)?.nodeId ?? unplaced.find(isOwn)?.explanation ?? "",
        want,
      );
    });
  }
});

describe("the keys that a stack is deployed without", () => {
  const service = (container: ContainerSpecInput, more: ServiceSpecInput = {}, constraint = "") =>
    aServiceSpec({
      task: { container, placement: { constraints: constraint ? [constraint] : [] } },
      ...more,
    });
  const privileged = asking({ privileged: "true", "shm-size": "1g" });
  const plain = service(asking({}));
  const global = service(privileged, { mode: "global", global: {}, replicated: null });
  const allowing = node("b", { allowsPrivileged: true, allowsDevices: true });
  const privileges = { noNewPrivileges: true };
  const hardened = service({ image: "x", privileges });
  const loose = service({ image: "x", privileges: { ...privileges, seccompMode: "unconfined" } });
  const confined = service({ ...asking({ "security-opt": "apparmor=web" }), privileges });
  const closed = (more: NodeInput) => [node("a"), node("b", { allowsPrivileged: true }, more)];
  const mounts = [{ type: "VOLUME" as const, source: "data-{{.Task.Slot}}", target: "/v" }];
  const stored = (nodeId: string, policy = "follow", container = privileged, constraint = "") => ({
    spec: service({ ...container, mounts }, {}, constraint),
    volumes: [
      { name: "data-2", policy, nodeId },
      { name: "other", policy, nodeId: "a" },
    ],
  });
  const rows: [string, Partial<Deployment>, RegExp][] = [
    ["one node allows it", {}, /^$/],
    ["no node does", { nodes: [node("a")] }, /^privileged: .* --allow-privileged on a$/],
    [
      "that node is down",
      { nodes: closed({ status: { state: "DOWN" } }) },
      /^privileged: .* a; no task can start on b$/,
    ],
    [
      "it is drained",
      { nodes: closed({ spec: { availability: "DRAIN" } }) },
      /^privileged: .* on b$/,
    ],
    ["all are paused", { nodes: closed({ spec: { availability: "PAUSE" } }).slice(1) }, /^$/],
    [
      "its volume is elsewhere",
      stored("a"),
      /^privileged: .* on a, where the service has a volume$/,
    ],
    ["its volume is there", stored("b"), /^$/],
    ["its volume is a share", stored("a", "external"), /^$/],
    ["a constraint moves its volume", stored("a", "follow", privileged, "node.id==b"), /^$/],
    [
      "its volume's node lacks the device",
      stored("b", "follow", asking({ devices: "/dev/x" })),
      /^devices: .* missing on b, where/,
    ],
    ["the service has it already", { nodes: [node("a")], present: service(privileged) }, /^$/],
    ["its nodes do not", { spec: service(privileged, {}, "node.id==a") }, /^privileged: .* on a$/],
    ["a global service is new", { spec: global }, /^$/],
    ["a global service runs", { spec: global, present: plain }, /^privileged: .* on a$/],
    ["only the device is missing", { spec: service(asking({ devices: "/dev/x" })) }, /^$/],
    ["a deployer updates", { isAdmin: false, present: plain }, /^privileged: .* admin$/],
    ["a deployer loosens", { isAdmin: false, present: plain, spec: loose }, /^seccomp: .* admin$/],
    ["a deployer creates, and is refused", { isAdmin: false }, /^$/],
    [
      "one key works only with another that is left out",
      {
        spec: service(asking({ privileged: "true", pid: "host" })),
        nodes: [node("a", { remapsUsers: true })],
      },
      /^privileged: .*\npid: --userns-remap .* on a$/,
    ],
    [
      "a deployer asks for a profile",
      {
        spec: confined,
        present: plain,
        isAdmin: false,
        nodes: [node("a", { apparmorProfiles: ["web"] })],
      },
      /^$/,
    ],
    ["it has the profile already", { spec: confined, present: confined }, /^$/],
  ];
  for (const [name, given, want] of rows) {
    it(`when ${name}`, () => {
      const usual = { spec: service(privileged), present: undefined, volumes: [], isAdmin: true };
      const keys = withheldKeys({ ...usual, nodes: [node("a"), allowing], ...given });
      assert.match(
        keys.map(({ key, option, reason }) => `${option ?? key}: ${reason}`).join("\n"),
        want,
      );
    });
  }

  it("is never an option that confines the service", () => {
    for (const present of [undefined, hardened])
      assert.throws(
        () =>
          withheldKeys({ spec: confined, present, nodes: [node("a")], volumes: [], isAdmin: true }),
        /cannot get its security option apparmor: the AppArmor profile web is not loaded on a/,
      );
  });
});

describe("a security option that is left out", () => {
  it("leaves the others in the spec", () => {
    const container = {};
    const security_opt = [
      "no-new-privileges",
      "seccomp={}",
      "apparmor=web",
      "systempaths=unconfined",
    ];
    setPrivileges(container, { security_opt });
    removePrivilege(container, "security_opt", "apparmor");
    assert.deepEqual(privilegeSettingsOf(container), {
      security_opt: ["no-new-privileges=true", "seccomp={}", "systempaths=unconfined"],
    });
  });
});

describe("the container of a task with privileges", () => {
  const on = (offers: NodeOffersInput) => must(node("n", offers).description, "a description");

  it("is refused by a node that does not allow it", () => {
    const plan = () => planPrivileges(task("t", asking({ privileged: "true" })), on({}));
    assert.throws(plan, /without --allow-privileged on n/);
  });

  it("sees the host's processes only if it asks for that", () => {
    const shared = (options: Record<string, string>) =>
      planPrivileges(task("t", asking(options)), on({ allowsPrivileged: true })).hostNamespaces;
    assert.deepEqual(shared({ pid: "host" }), ["pid"]);
    assert.equal(shared({ privileged: "true" }), undefined);
    assert.equal(shared({ "shm-size": "1g" }), undefined);
  });

  it("has the AppArmor profile of its mode, and none where the host has none", () => {
    const profile = (apparmorMode: string, ...apparmorProfiles: string[]) =>
      planPrivileges(task("t", { privileges: { apparmorMode } }), on({ apparmorProfiles }))
        .hostOptions?.apparmor;
    assert.deepEqual(
      [profile("default", "skep-default"), profile("default"), profile("disabled")],
      ["skep-default", undefined, "unconfined"],
    );
  });

  it("has the daemon's defaults unless it is exempt from them", () => {
    const defaults = (options: Record<string, string>) => {
      const plan = planPrivileges(task("t", asking(options)), on({}));
      return [plan.noNewPrivileges, plan.hasBuiltinSeccomp];
    };
    assert.deepEqual(defaults({ "shm-size": "1g" }), [undefined, false]);
    const exempt = { "security-opt": "no-new-privileges=false,seccomp=builtin" };
    assert.deepEqual(defaults(exempt), [false, true]);
  });

  it("gets the GPU that it has reserved", () => {
    const offers = on({ allowsDevices: true, devices: ["a.com/gpu=0", "a.com/gpu=GPU-b"] });
    const shared = task("t", asking({ gpus: "1" }));
    const named = { kind: "GPU", value: "GPU-b" };
    const reserving = { ...shared, assignedGenericResources: [{ named }] };
    assert.equal(planPrivileges(shared, offers).hostOptions?.gpus, 1);
    assert.deepEqual(planPrivileges(reserving, offers).hostOptions?.gpus, ["GPU-b"]);
  });
});
