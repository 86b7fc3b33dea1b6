import assert from "node:assert/strict";
import { stackLabel } from "../../../../src/api/syntax/stack-label.ts";
import { type ActionName, actionsMax } from "../../../../src/api/wire/actions.ts";
import type { ServiceJson } from "../../../../src/api/wire/service.ts";
import { actions } from "../../../../src/rest/access/actions.ts";
import { declaredGroup } from "../../../../src/rest/access/route-levels.ts";
import { completeObject } from "../../../../src/store/object-codecs.ts";
import { ControlDaemon } from "../../../support/cluster/control-daemon.ts";
import { GuardedApi } from "./guarded-api.ts";

const policy = "bob: read\nci: deploy=shop\nboth: read, deploy=shop\nall: deploy=*";
const bind = { Type: "bind", Source: "/", Target: "/host" };

describe("the actions that a user is offered", () => {
  let daemon: ControlDaemon;
  let api: GuardedApi;

  // The stacks shop and blog have one object of each kind. shop_root has a bind mount, and shop_was had one.
  beforeEach(async () => {
    daemon = await ControlDaemon.start();
    api = new GuardedApi(daemon, policy);
    const { node } = daemon.served;
    Object.assign(node, { repository: { ...node.repository, volumeBackups: async () => [] } });
    for (const Name of ["shop_x", "blog_x", "shop_root", "shop_was"]) {
      const named = { Name, Labels: { [stackLabel]: Name.slice(0, 4) } };
      const TaskTemplate = {
        ContainerSpec: { Image: "a", Mounts: Name.endsWith("x") ? [] : [bind] },
      };
      await api.allowed("root", "POST /services/create", { ...named, TaskTemplate });
      await api.allowed("root", "POST /networks/create", { ...named, Driver: "overlay" });
      for (const kind of ["secrets", "configs"])
        await api.allowed("root", `POST /${kind}/create`, { ...named, Data: "YQ==" });
      const home = { nodeId: "nodeabcdefghijklmnopqrstu", copyId: Name };
      daemon.memory.seed("volume", completeObject("volume", { id: Name, name: Name, home }));
    }
    const { Spec, Version } = await inspect("shop_was");
    const withoutBind = { ...Spec, TaskTemplate: { ContainerSpec: { Image: "a" } } };
    await api.allowed(
      "root",
      `POST /services/shop_was/update?version=${Version.Index}`,
      withoutBind,
    );
  });
  afterEach(() => daemon.stop());

  const inspect = (name: string) => api.allowed<ServiceJson>("root", `GET /services/${name}`);
  const offered = (user: string, texts: readonly string[]) =>
    api.allowed<string[]>(user, `GET /access/actions?action=${texts.join("&action=")}`);

  /** Makes the request that the console makes for the action. */
  async function isRefused(user: string, action: ActionName, ref: string): Promise<boolean> {
    const [method, pattern] = actions[action];
    let line = `${method} ${pattern.replace(/\{\w+\}/, ref)}`;
    let body: unknown = { Name: "new", Data: "YQ==" };
    if (action === "network.create") body = { Name: "new", Driver: "overlay" };
    if (action.startsWith("stack.")) body = {};
    if (action === "volume.move") line += "?node=host1";
    if (action === "task.exec") {
      const { id: serviceId = "", spec } = daemon.memory.store.view().byName("service", ref) ?? {};
      const status = { state: "RUNNING" } as const;
      const task = {
        id: ref,
        serviceId,
        spec: spec?.task ?? null,
        serviceAnnotations: spec?.annotations ?? null,
      };
      daemon.memory.seed("task", completeObject("task", { ...task, status }));
      body = { Cmd: ["sh"] };
    }
    if (pattern === "/services/{id}/update") {
      const { Spec, Version } = await inspect(ref);
      line += `?version=${Version.Index}${action === "service.rollback" ? "&rollback=previous" : ""}`;
      if (action === "service.update") Spec.TaskTemplate.ForceUpdate += 1;
      if (action === "service.scale") Spec.Mode = { Replicated: { Replicas: 5 } };
      body = Spec;
    }
    return (await api.call(user, line, method === "POST" ? body : undefined)).status === 403;
  }

  for (const user of ["bob", "ci", "both", "all"]) {
    it(`are those that are not refused for ${user}`, async () => {
      const all = Object.keys(actions) as ActionName[];
      const removals = all.filter((action) => action.endsWith(".remove"));
      // Removing a stack takes its objects along.
      removals.sort((a, b) => Number(a === "stack.remove") - Number(b === "stack.remove"));
      for (const action of [...all.filter((each) => !removals.includes(each)), ...removals]) {
        let refs = ["shop_x", "blog_x", "shop_root", "shop_was"];
        if (action.startsWith("stack."))
          refs = action === "stack.create" ? ["shop"] : ["shop", "blog"];
        for (const ref of refs) {
          const isOffered = (await offered(user, [`${action}:${ref}`])).length > 0;
          assert.equal(isOffered, !(await isRefused(user, action, ref)), `${action} ${ref}`);
        }
      }
    }).timeout(30_000);
  }

  it("are all for an administrator", async () =>
    assert.deepEqual(await offered("root", Object.keys(actions)), Object.keys(actions)));

  it("depend on the stack, and on the settings that the service would get", async () => {
    const want = ["service.update:shop_was", "service.scale:shop_root", "stack.deploy:shop"];
    const forbidden = [
      "service.update:shop_root",
      "service.rollback:shop_was:1",
      "stack.deploy:blog",
    ];
    const unknown = ["service.update:none", "service.update", "constructor", ""];
    assert.deepEqual(await offered("both", [...want, ...forbidden, ...unknown]), want);
  });

  it("are found without a change or a line in the audit log", async () => {
    const state = () => {
      const view = daemon.memory.store.view();
      const tables = ["service", "network", "secret", "config", "volume", "cluster"] as const;
      return [api.entries.length, tables.map((table) => [...view.all(table)])];
    };
    const before = state();
    for (const ref of ["shop_x", "blog_x", "shop"])
      await offered(
        "ci",
        Object.keys(actions).map((action) => `${action}:${ref}`),
      );
    assert.deepEqual(state(), before);
  });

  it("name routes that exist", () => {
    for (const [method, pattern] of Object.values(actions))
      assert.ok(declaredGroup({ method, pattern }), pattern);
  });

  it("are limited in number", async () => {
    const line = `GET /access/actions?${"action=task.exec&".repeat(actionsMax + 1)}`;
    assert.equal((await api.call("ci", line)).status, 400);
  });
});
