import assert from "node:assert/strict";
import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { chooseGpus, type GpuRequest } from "../../../src/api/syntax/privileges/device-requests.ts";
import { findCdiNodes } from "../../../src/runtime/devices/apply-edits.ts";
import { parseCdiFile } from "../../../src/runtime/devices/cdi-file.ts";
import { CdiRegistry } from "../../../src/runtime/devices/cdi-registry.ts";
import { listDevices } from "../../../src/runtime/devices/list-devices.ts";
import { tempFolder } from "../../support/folders.ts";

const file = (containerEdits: object, more: object = {}) =>
  JSON.stringify({
    cdiVersion: "0.6.0",
    kind: "a.com/gpu",
    containerEdits: { env: ["SHARED=1"] },
    devices: ["0", "1"].map((name) => ({ name, containerEdits })),
    ...more,
  });

describe("CDI files", () => {
  const faults: [string, string, RegExp][] = [
    ["no version", file({}, { cdiVersion: null }), /cdiVersion/],
    ["a kind without a class", file({}, { kind: "a.com" }), /not VENDOR\/CLASS=NAME/],
    ["a relative node", file({ deviceNodes: [{ path: "x" }] }), /deviceNodes\[0\]\.path/],
    ["a late hook", file({ hooks: [{ hookName: "poststop", path: "/x" }] }), /"poststop"/],
    ["network devices", file({ netDevices: [] }), /netDevices is not supported/],
    ["a wrong type", file({ env: "A=1" }), /env must be a list/],
  ];
  for (const [name, text, want] of faults) {
    it(`refuses ${name}`, () => assert.throws(() => parseCdiFile(text, true), want));
  }

  it("takes from the host what a node leaves out", async () => {
    const text = file({ deviceNodes: [{ path: "/dev/g", hostPath: "/dev/zero", gid: 44 }] });
    const [node] = await findCdiNodes(parseCdiFile(text, true).get("a.com/gpu=0") ?? []);
    assert.deepEqual([node?.path, node?.major, node?.minor, node?.gid], ["/dev/g", 1, 5, 44]);
  });

  it("follows its folders, prefers the later one, and is not stopped by a broken file", () => {
    const root = tempFolder("cdi");
    const registry = new CdiRegistry([root, join(root, "later")]);
    const env = () => registry.editsFor({ gpus: "all" }).flatMap((edits) => edits.env);
    writeFileSync(join(root, "broken.yaml"), "{");
    assert.throws(env, /no CDI file in .* --gpus all.*broken\.yaml cannot be used/);
    writeFileSync(join(root, "a.json"), file({ env: ["A=1"] }));
    assert.deepEqual(env(), ["SHARED=1", "A=1", "A=1"]);
    writeFileSync(join(root, "a.json"), file({ env: ["A=22"] }));
    assert.deepEqual(env(), ["SHARED=1", "A=22", "A=22"]);
    mkdirSync(join(root, "later"));
    writeFileSync(join(root, "later/a.yaml"), file({}));
    assert.deepEqual(env(), ["SHARED=1"]);
  });
});

describe("the choice of GPUs", () => {
  const nvidia = ["10", "2", "GPU-a", "GPU-b", "all"].map((id) => `nvidia.com/gpu=${id}`);
  const rows: [GpuRequest, string[], string | undefined][] = [
    ["all", nvidia, "all"],
    [2, nvidia, "2,10"],
    [3, nvidia, undefined],
    [["GPU-b"], nvidia, "GPU-b"],
    [["2", "7"], nvidia, undefined],
    ["all", ["intel.com/gpu=card0", "intel.com/gpu=card1"], "card0,card1"],
    [2, ["amd.com/gpu=0", ...nvidia], "2,10"],
    ["all", ["a.com/fpga=0", "/dev/gpu=0"], undefined],
  ];
  for (const [request, names, want] of rows) {
    it(`gives ${want} for ${request} of ${names[0]}`, () => {
      const ids = chooseGpus(request, names)?.map((name) => name.split("=")[1]);
      assert.equal(ids?.join(), want);
    });
  }
});

describe("the list of devices", () => {
  it("has the nodes of /dev, but no terminals of sessions", () => {
    const paths = listDevices();
    assert.ok(paths.includes("/dev/zero"));
    assert.ok(!paths.some((path) => path.startsWith("/dev/pts")));
  });
});
