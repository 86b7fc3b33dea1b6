import assert from "node:assert/strict";
import type { ServiceSpec } from "../../../src/gen/skep/ServiceSpec.ts";
import { checkEndpoint } from "../../../src/model/validate/endpoint.ts";
import { formatPort, parsePublish } from "../../../src/project/values/ports.ts";
import { portJson } from "../../../src/rest/translate/services/endpoint.ts";
import {
  addressLabelWarnings,
  preserveHostIps,
} from "../../../src/rest/translate/services/port-addresses.ts";
import { readServiceSpec } from "../../../src/rest/translate/services/service-spec.ts";

function specOf(ports: string, label?: string): ServiceSpec {
  return readServiceSpec({
    Labels: label === undefined ? {} : { "skep.host-ip": label },
    EndpointSpec: { Ports: ports.split(" ").flatMap((text) => parsePublish(text)) },
  });
}

function portsOf({ endpoint }: ServiceSpec): string {
  const texts = endpoint?.ports.map(portJson).map(formatPort) ?? [];
  return texts
    .join(" ")
    .replaceAll("->", ":")
    .replaceAll(/\*:|\/tcp/g, "");
}

describe("an update by a client that drops the addresses of ports", () => {
  const cases = [
    {
      name: "keeps the address",
      before: "127.0.0.1:1:2 3:4",
      sent: "1:2 3:4",
      want: "127.0.0.1:1:2 3:4",
    },
    {
      name: "keeps the order",
      before: "[::1]:1:2 3:4 127.0.0.1:1:2",
      sent: "1:2 3:4 1:2",
      want: "[::1]:1:2 3:4 127.0.0.1:1:2",
    },
    {
      name: "keeps all addresses of a port that is sent once",
      before: "[::1]:1:2 127.0.0.1:1:2",
      sent: "1:2 5:6",
      want: "[::1]:1:2 127.0.0.1:1:2 5:6",
    },
    { name: "follows a new target", before: "127.0.0.1:1:2", sent: "1:9", want: "127.0.0.1:1:9" },
    {
      name: "follows a new published port",
      before: "127.0.0.1:1:2",
      sent: "9:2",
      want: "127.0.0.1:9:2",
    },
    {
      name: "leaves an open port to the same target open",
      before: "127.0.0.1:1:2 3:2",
      sent: "3:2",
      want: "3:2",
    },
    {
      name: "opens a further port",
      before: "127.0.0.1:1:2",
      sent: "1:2 3:2",
      want: "127.0.0.1:1:2 3:2",
    },
    {
      name: "takes the label's addresses",
      before: "127.0.0.1:1:2",
      sent: "1:2 1:2",
      label: "10.0.0.1:1, [::1]:1-5",
      want: "10.0.0.1:1:2 [::1]:1:2",
    },
    {
      name: "opens a port by the label",
      before: "127.0.0.1:1:2 [::1]:3:4",
      sent: "1:2 3:4",
      label: "*:1",
      want: "1:2 [::1]:3:4",
    },
  ];
  for (const { name, before, sent, label, want } of cases) {
    it(name, () =>
      assert.equal(portsOf(preserveHostIps(specOf(sent, label), specOf(before)).spec), want),
    );
  }

  it("keeps the address of a port whose number the cluster chooses, and says so", () => {
    const { spec, warnings } = preserveHostIps(specOf("80"), specOf("127.0.0.1::80"));
    assert.equal(spec.endpoint?.ports[0]?.hostIp, "127.0.0.1");
    assert.equal(warnings.length, 1);
  });
});

describe("a spec with bound ports", () => {
  it("gets a warning if the label names no published port", () => {
    assert.match(addressLabelWarnings(specOf("1:2", "127.0.0.1:2")).join(), /port 2\/tcp/);
  });

  it("is refused if the label contradicts a port", () => {
    assert.throws(() => specOf("127.0.0.1:1:2", "*:1"), /another address than port 127.0.0.1:1/);
  });

  it("may have a port on several addresses that do not overlap, up to a limit", () => {
    const check = (ports: string) => checkEndpoint(specOf(ports).endpoint);
    check("127.0.0.1:1:2 [::]:1:2 10.0.0.0/8:1:3");
    assert.throws(() => check("127.0.0.1:1:2 1:2"), /published twice, also as 127.0.0.1:1\/tcp/);
    const many = Array.from({ length: 17 }, (_, index) => `10.0.0.${index + 1}:1:2`);
    assert.throws(() => check(many.join(" ")), /more than 16 addresses/);
  });
});
