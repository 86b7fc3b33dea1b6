import assert from "node:assert/strict";
import { parseMountTable } from "../../../src/base/kernel/mount-table.ts";
import type { MountSpec } from "../../../src/runtime/container-spec.ts";
import type { OciSpec } from "../../../src/runtime/oci/oci-types.ts";
import { planReadOnlyBinds } from "../../../src/runtime/oci/read-only-binds.ts";

const table = parseMountTable(
  [
    "/ rw - ext4",
    "/srv rw,nosuid,nodev,noexec,noatime - ext4",
    "/srv/b/deep rw - tmpfs",
    "/srv/a rw - tmpfs",
    "/srv/locked ro - tmpfs",
    "/srv/home rw - fuse.sshfs",
    "/srv/own/below rw - tmpfs",
    "/srvother rw - tmpfs",
  ]
    .map((line) => `1 1 0:0 / ${line} source rw`)
    .join("\n"),
);

// The source is a link to /srv, and the container has a writable mount of its own at /m/own.
function plan(given: Partial<MountSpec>, hasSetattr: boolean) {
  const own: MountSpec = {
    type: "bind",
    source: "/x",
    target: "/m/own",
    readOnly: false,
    options: [],
  };
  const mount = {
    ...own,
    source: "/link",
    target: "/m/",
    readOnly: true,
    options: ["rbind"],
    ...given,
  };
  const mounts = [
    { destination: "/m", type: "bind", source: "/link", options: [...mount.options] },
    { destination: "/m/own", type: "bind", source: "/x", options: ["rbind"] },
  ];
  const config = { mounts, linux: { readonlyPaths: [] as string[] } } as OciSpec;
  const realSources = new Map([["/link", "/srv"]]);
  const planned = planReadOnlyBinds(config, [mount, own], { table, realSources, hasSetattr });
  assert.deepEqual(planned.mounts[1], mounts[1]);
  return [planned.mounts[0]?.options.join(), ...planned.linux.readonlyPaths];
}

describe("a read-only bind mount", () => {
  const cases: [name: string, Partial<MountSpec>, hasSetattr: boolean, want: string[]][] = [
    ["is recursive, with nosuid of its source, and without noexec", {}, true, ["rbind,nosuid,rro"]],
    ["may insist on that", { submounts: "readonly" }, true, ["rbind,nosuid,rro"]],
    ["may leave its submounts", { submounts: "writable" }, true, ["rbind,nosuid"]],
    ["may have none", { options: ["bind"] }, false, ["bind,nosuid"]],
    ["differs from a writable one", { readOnly: false }, true, ["rbind"]],
    ["names its submounts on an old kernel", {}, false, ["rbind,nosuid", "/m/a", "/m/b/deep"]],
    [
      "mounts nothing on the host",
      { options: ["rbind", "rshared"] },
      false,
      ["rbind,rshared,nosuid"],
    ],
  ];
  for (const [name, given, hasSetattr, want] of cases) {
    it(name, () => assert.deepEqual(plan(given, hasSetattr), want));
  }

  it("fails on an old kernel if it insists", () => {
    assert.throws(() => plan({ submounts: "readonly" }, false), /mount \/m: .* needs Linux 5\.12/);
  });
});
