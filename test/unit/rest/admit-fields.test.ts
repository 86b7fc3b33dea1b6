import assert from "node:assert/strict";
import {
  containerFields,
  containerUpdateFields,
} from "../../../src/api/fields/container-fields.ts";
import { applied, type Table, table } from "../../../src/api/fields/field.ts";
import { serviceFields, serviceFieldsWithoutSwap } from "../../../src/api/fields/service-fields.ts";
import { rightsForFields } from "../../../src/rest/access/stack/required-rights.ts";
import { admitFields } from "../../../src/rest/translate/fields/admit-fields.ts";

const unknown = "is ignored: this daemon does not know it";
const inTask = (container: object) => ({ TaskTemplate: { ContainerSpec: container } });
const endpoint = (one: object) => ({ NetworkingConfig: { EndpointsConfig: { n: one } } });

describe("the fields of a request", () => {
  const warnings: [name: string, Table, body: unknown, want: string[]][] = [
    ["names in another case", containerFields, { hostconfig: { MEMORY: 1 } }, []],
    ["empty values", containerFields, { A: 0, HostConfig: { CpuCount: 0, B: { C: [0] } } }, []],
    ["values that change nothing", serviceFields, inTask({ Isolation: "Default" }), []],
    ["a parameter of the query in the body", containerFields, { name: "web" }, []],
    ["values of a wrong type", containerFields, { HostConfig: { Mounts: { A: 1 } } }, []],
    [
      "an address as Compose sends it",
      containerFields,
      endpoint({ IPAddress: "10.0.0.2", IPAMConfig: { IPv4Address: "10.0.0.2" } }),
      [],
    ],
    [
      "an address in the wrong place",
      containerFields,
      endpoint({ IPAddress: "10.0.0.2" }),
      [
        "NetworkingConfig.EndpointsConfig.n.IPAddress is ignored: the daemon chooses it; IPAMConfig asks for an address",
      ],
    ],
    ["a field at the wrong level", containerFields, { Memory: 1 }, [`Memory ${unknown}`]],
    [
      "an unknown field in a list",
      serviceFields,
      inTask({ Mounts: [{}, { BindOptions: { Later: true } }] }),
      [`TaskTemplate.ContainerSpec.Mounts[1].BindOptions.Later ${unknown}`],
    ],
    [
      "an option of a map",
      containerFields,
      endpoint({ DriverOpts: { mtu: "9", "com.docker.network.endpoint.ifname": "a" } }),
      [
        "NetworkingConfig.EndpointsConfig.n.DriverOpts.mtu is ignored: only com.docker.network.endpoint.ifname and .sysctls have an effect",
      ],
    ],
    ["names of Object", serviceFields, { constructor: 1 }, [`constructor ${unknown}`]],
    ["escape codes in a name", serviceFields, { "\x1b[2J": 1 }, [`?[2J ${unknown}`]],
    [
      "a zero that means something",
      serviceFieldsWithoutSwap,
      { TaskTemplate: { Resources: { SwapBytes: 0 } } },
      ["TaskTemplate.Resources.SwapBytes is ignored: a task may swap as much as its memory limit"],
    ],
    [
      "a flag for Windows",
      containerUpdateFields,
      { CpuCount: 2 },
      ["--cpu-count (CpuCount) is ignored: it is for Windows"],
    ],
  ];
  for (const [name, fields, body, want] of warnings) {
    it(`get ${want.length} warnings for ${name}`, () => {
      assert.deepEqual(admitFields(fields, body, new URLSearchParams("name=web")), want);
    });
  }

  it("get a bounded number of warnings, however deep they are", () => {
    const deep = JSON.parse(`${"[".repeat(50_000)}${"]".repeat(50_000)}`);
    const body = Object.fromEntries(Array.from({ length: 30 }, (_, index) => [`f${index}`, deep]));
    assert.deepEqual(admitFields(serviceFields, body).slice(19), [
      `f19 ${unknown}`,
      "10 more are ignored",
    ]);
  });

  const refusals: [Table, body: unknown, want: RegExp][] = [
    [serviceFields, { TaskTemplate: { Runtime: "plugin" } }, /"plugin" is not .*: use container$/],
    [serviceFields, inTask({ Mounts: [{ ClusterOptions: {} }] }), /Mounts\[0\]\.ClusterOptions/],
    [containerFields, { HostConfig: { UTSMode: "Host" } }, /^--uts .*: use private or host$/],
    [containerUpdateFields, { MemorySwappiness: 0 }, /create the container again$/],
  ];
  for (const [fields, body, message] of refusals) {
    it(`are refused in ${JSON.stringify(body)}`, () => {
      assert.throws(() => admitFields(fields, body), { status: 501, message });
    });
  }

  it("need admin unless their row opens them to deployers", () => {
    const fields = table({ Open: applied("", { deployers: true }), New: applied() });
    const actions = (json: object) =>
      [...rightsForFields(fields, json)].map(({ action }) => action);
    assert.deepEqual(actions({ Open: 1, New: false }), []);
    assert.deepEqual(actions({ New: { "/dev/sda": "" }, Unlisted: 0 }), [
      "set new",
      "set unlisted",
    ]);
  });
});
