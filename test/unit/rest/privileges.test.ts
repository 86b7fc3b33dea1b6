import assert from "node:assert/strict";
import { readDeviceMapping } from "../../../src/api/syntax/privileges/device-requests.ts";
import type { ServiceJson, ServiceSpecJson } from "../../../src/api/wire/service.ts";
import { specOfFlags } from "../../../src/cli/service/create-spec.ts";
import { updatedSpec } from "../../../src/cli/service/update-spec.ts";
import { validateServiceSpec } from "../../../src/model/validate/service.ts";
import { exportStack } from "../../../src/project/export/export-stack.ts";
import { readStack } from "../../../src/project/semantics/read-stack.ts";
import { serviceSpecOf } from "../../../src/project/specs/stack-service.ts";
import { Deployer } from "../../../src/rest/access/stack/deployer.ts";
import { rightsForService } from "../../../src/rest/access/stack/required-rights.ts";
import { StackNames } from "../../../src/rest/access/stack/stack-names.ts";
import {
  readServiceSpec,
  serviceSpecJson,
} from "../../../src/rest/translate/services/service-spec.ts";

const profile = '{"defaultAction":"SCMP_ACT_ALLOW"}';
const encoded = Buffer.from(profile).toString("base64");

function read(text: string): { spec: ServiceSpecJson; warnings: string } {
  const files = {
    readBytes: (path: string) => (path === "/p/s.json" ? Buffer.from(` ${profile}\n`) : undefined),
  };
  const { model, problems } = readStack([{ file: "f.yml", text }], "/p", () => undefined, files);
  problems.check();
  assert.ok(model.services[0]);
  const ids = { secrets: new Map(), configs: new Map() };
  const warnings = problems.warnings.map(({ message }) => message).join("\n");
  return { spec: serviceSpecOf("s", model.services[0], model, ids), warnings };
}

const withKey = (key: string) => read(`services:\n  a:\n    image: x\n    ${key}\n`);

function privilegesIn({ TaskTemplate }: ServiceSpecJson): object {
  const { Labels = {}, Privileges } = TaskTemplate.ContainerSpec ?? {};
  const own = Object.entries(Labels).filter(([key]) => key.startsWith("io.skep."));
  return { ...Object.fromEntries(own.map(([key, one]) => [key.slice(8), one])), ...Privileges };
}

describe("privileges in compose files", () => {
  const reserve = (list: string) => `deploy: {resources: {reservations: {devices: [${list}]}}}`;
  const rows: [key: string, want: object, right?: "admin"][] = [
    ["privileged: false", {}],
    ["shm_size: 1k", { "shm-size": "1024" }],
    ["security_opt: [no-new-privileges, label:disable]", { NoNewPrivileges: true }],
    ["security_opt: [apparmor=docker-default]", { AppArmor: { Mode: "default" } }],
    ["security_opt: [apparmor:unconfined]", { AppArmor: { Mode: "disabled" } }, "admin"],
    ["security_opt: [apparmor=web]", { "security-opt": "apparmor=web" }, "admin"],
    ["security_opt: [seccomp:unconfined]", { Seccomp: { Mode: "unconfined" } }, "admin"],
    ["security_opt: [seccomp=s.json]", { Seccomp: { Mode: "custom", Profile: encoded } }, "admin"],
    ["security_opt: [seccomp=builtin]", { "security-opt": "seccomp=builtin" }, "admin"],
    ["privileged: true", { privileged: "true" }, "admin"],
    ["pid: host", { pid: "host" }, "admin"],
    ["devices: [/dev/a:rw, {source: /b, target: /c}]", { devices: "/dev/a:rw,/b:/c" }, "admin"],
    ["gpus: all", { gpus: "all" }, "admin"],
    ["gpus: [{device_ids: [0, GPU-a]}]", { gpus: "device=0,GPU-a" }, "admin"],
    [reserve("{capabilities: [gpu]}"), { gpus: "all" }, "admin"],
    [reserve("{driver: nvidia, count: 2}"), { gpus: "2" }, "admin"],
    [reserve("{driver: cdi, device_ids: [a.com/x=0]}"), { devices: "a.com/x=0" }, "admin"],
  ];
  for (const [key, want, right] of rows) {
    it(`stores, guards and exports ${key}`, () => {
      const { spec, warnings } = withKey(key);
      assert.deepEqual([privilegesIn(spec), warnings], [want, ""]);
      const stored = readServiceSpec(spec);
      validateServiceSpec(stored);
      const names = new StackNames(new Deployer("ci", new Set(["deploy=s"]), []), []);
      const needs = [...rightsForService(stored, names)].find((need) => need.right === "admin");
      assert.equal(needs?.right, right);
      const services = [{ Spec: serviceSpecJson(stored) } as ServiceJson];
      const exported = exportStack("s", { services, networks: [] });
      assert.doesNotMatch(exported, /io\.skep/);
      assert.deepEqual(privilegesIn(read(exported).spec), want);
    });
  }

  const useless = [
    "pid: service:b",
    "privileged: maybe",
    "shm_size: much",
    "devices: /dev/a",
    "devices: [ttyS0]",
    "gpus: some",
    "security_opt: [label:type:x]",
    reserve("{capabilities: [tpu]}"),
  ];
  for (const key of useless) {
    it(`only warns of ${key}`, () => {
      const { spec, warnings } = withKey(key);
      assert.deepEqual(privilegesIn(spec), {});
      assert.match(warnings, /^services\.a\.\S+ .*is ignored: /);
    });
  }
});

describe("privileges in flags", () => {
  it("are added, replaced and removed one by one", () => {
    const created = specOfFlags("x", [], {
      privileged: true,
      containerLabel: ["a=1"],
      device: ["/dev/a", "/dev/b:/dev/c"],
      securityOpt: ["no-new-privileges", "apparmor=web"],
      gpus: '"device=0,1"',
      pid: "host",
    });
    assert.deepEqual(
      privilegesIn(updatedSpec(created, { envAdd: ["A=1"] })),
      privilegesIn(created),
    );
    const updated = updatedSpec(created, {
      privileged: false,
      deviceAdd: ["/dev/d:/dev/c:r"],
      deviceRm: ["/dev/a"],
      securityOptAdd: ["apparmor=unconfined"],
      securityOptRm: ["no-new-privileges"],
      gpus: "none",
    });
    assert.deepEqual(privilegesIn(updated), {
      devices: "/dev/d:/dev/c:r",
      pid: "host",
      AppArmor: { Mode: "disabled" },
    });
  });

  it("may name a link with colons", () => {
    const hostPath = "/dev/serial/by-path/pci-0000:00:14.0-usb-0:2:1.0-port0";
    const want = { hostPath, path: "/dev/ttyUSB0", access: "rw" };
    assert.deepEqual(readDeviceMapping(`${hostPath}:/dev/ttyUSB0:rw`), want);
  });
});

describe("privileges in the API", () => {
  const rows: [object, RegExp][] = [
    [{ Labels: { "io.skep.privileged": "yes" } }, /io\.skep\.privileged must be true/],
    [{ Labels: { "io.skep.devices": "/dev/a:x" } }, /io\.skep\.devices must be a list/],
    [{ Labels: { "io.skep.security-opt": "seccomp=unconfined" } }, /must be a list of apparmor/],
    [{ Privileges: { Seccomp: { Mode: "strict" } } }, /not one of default, unconfined, custom/],
    [{ Privileges: { Seccomp: { Mode: "custom" } } }, /a Profile if its Mode is custom/],
    [{ Privileges: { Seccomp: { Profile: encoded } } }, /a Profile if its Mode is custom/],
    [{ Privileges: { Seccomp: { Mode: "custom", Profile: profile } } }, /as base64/],
    [{ Privileges: { Seccomp: { Mode: "custom", Profile: "e30=" } } }, /defaultAction/],
  ];
  for (const [container, want] of rows) {
    it(`refuses ${JSON.stringify(container)}`, () => {
      const body = { Name: "a", TaskTemplate: { ContainerSpec: { Image: "x", ...container } } };
      assert.throws(() => validateServiceSpec(readServiceSpec(body)), want);
    });
  }
});
