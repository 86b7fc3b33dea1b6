import assert from "node:assert/strict";
import { capabilityNames } from "../../../src/base/kernel/capability-names.ts";
import { parseSeccompProfile } from "../../../src/model/containers/seccomp-profile.ts";
import { Apparmor, type ApparmorKernel } from "../../../src/runtime/apparmor/apparmor.ts";
import type { ContainerSpec, MountSpec } from "../../../src/runtime/container-spec.ts";
import { buildTestConfig, plainSpec } from "../../support/images/oci-fixtures.ts";

class FakeKernel implements ApparmorKernel {
  loaded = ["web"];
  hasParser = true;
  loads = 0;

  profiles(): string[] {
    return [...this.loaded];
  }

  async loadDefault(): Promise<void> {
    if (!this.hasParser) throw new Error("apparmor_parser is not installed");
    this.loads += 1;
    this.loaded.push("skep-default");
  }
}

async function confined(apparmor: Apparmor, more: Partial<ContainerSpec> = {}) {
  const config = buildTestConfig(more, { capabilities: new Set(capabilityNames) });
  return (await apparmor.confine({ ...plainSpec, ...more }, config)).process;
}

const adding = (...add: string[]) => ({ capabilities: { add, drop: [] } });
const mounting = (
  target: string,
  readOnly: boolean,
  more: Partial<MountSpec> = {},
): Partial<ContainerSpec> => ({
  mounts: [{ type: "bind", source: "/sys", target, readOnly, options: [], ...more }],
});
const allowing = (...names: string[]) => {
  const syscalls = [{ names, action: "SCMP_ACT_ALLOW" }];
  const text = JSON.stringify({ defaultAction: "SCMP_ACT_ERRNO", syscalls });
  return { hostOptions: { seccomp: parseSeccompProfile(text) } };
};

describe("the AppArmor profile", () => {
  const own = "skep-default";
  const rows: [string, Partial<ContainerSpec>, string | undefined][] = [
    ["an ordinary container", {}, own],
    ["capabilities that it leaves alone", adding("NET_ADMIN", "SYS_PTRACE"), own],
    ["SYS_ADMIN", adding("sys_admin"), undefined],
    ["all capabilities", adding("ALL"), undefined],
    ["a privileged container", { privileged: true }, undefined],
    ["the host's processes", { hostNamespaces: ["pid"] }, undefined],
    ["no seccomp filter", { hostOptions: { seccomp: "unconfined" } }, undefined],
    ["a filter that allows mount", allowing("mount"), undefined],
    ["a stricter filter", allowing("read"), own],
    ["writable system paths", { hostOptions: { readonlyPaths: [] } }, undefined],
    ["a writable mount in /sys", mounting("//sys/class/gpio", false), undefined],
    ["a read-only mount of /sys", mounting("/sys", true), own],
    ["a tmpfs in /sys", mounting("/sys/fs/cgroup", false, { type: "tmpfs" }), own],
    ["a volume in /sys", mounting("/sys/fs/cgroup", false, { volume: "data" }), own],
    ["a mount at /system", mounting("/system", false), own],
    ["SYS_ADMIN that asks for it", { ...adding("SYS_ADMIN"), hostOptions: { apparmor: own } }, own],
    ["Docker's name for it", { hostOptions: { apparmor: "docker-default" } }, own],
    ["a named one", { hostOptions: { apparmor: "web" } }, "web"],
    ["an unconfined container", { hostOptions: { apparmor: "unconfined" } }, undefined],
  ];
  for (const [name, given, want] of rows) {
    it(`is ${want ?? "none"} for ${name}`, async () => {
      const apparmor = await Apparmor.open(new FakeKernel());
      assert.equal((await confined(apparmor, given)).apparmorProfile, want);
    });
  }

  it("is loaded once more after its removal, also for an exec", async () => {
    const kernel = new FakeKernel();
    const apparmor = await Apparmor.open(kernel);
    const process = await confined(apparmor);
    kernel.loaded = [];
    const [exec] = await Promise.all([apparmor.confineExec(process), confined(apparmor)]);
    assert.deepEqual([exec.apparmorProfile, kernel.loads], [own, 2]);
    Object.assign(kernel, { loaded: [], hasParser: false });
    assert.equal((await apparmor.confineExec(process)).apparmorProfile, undefined);
  });

  it("is left out while the host has no parser", async () => {
    const kernel = Object.assign(new FakeKernel(), { hasParser: false });
    const apparmor = await Apparmor.open(kernel);
    assert.equal((await confined(apparmor)).apparmorProfile, undefined);
    assert.deepEqual([apparmor.isInForce, apparmor.profiles()], [false, ["web"]]);
    await assert.rejects(confined(apparmor, { hostOptions: { apparmor: own } }), /not installed/);
    kernel.hasParser = true;
    assert.equal((await confined(apparmor)).apparmorProfile, own);
    assert.equal(apparmor.fault, undefined);
  });

  it("is left out without a warning on a host without AppArmor", async () => {
    const apparmor = await Apparmor.open(undefined);
    assert.equal((await confined(apparmor)).apparmorProfile, undefined);
    assert.equal(apparmor.fault, undefined);
    await assert.rejects(confined(apparmor, { hostOptions: { apparmor: "web" } }), /not enabled/);
  });
});
