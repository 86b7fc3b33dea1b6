import assert from "node:assert/strict";
import dns2 from "dns2";
import { checkTxtPropagation } from "../../../../../../src/platform/sites/manager/certificates/dns/zone.ts";
import { partOf } from "../../../../../support/tables.ts";

describe("a name server's answer for a challenge", () => {
  const { TXT, SPF } = dns2.Packet.TYPE;
  const place = { name: "a.test", zone: "test", servers: [{ name: "ns", address: "192.0.2.1" }] };
  const rows = {
    "counts in upper case too": ["A.test", TXT, ["ns"]],
    "does not count for another name": ["b.test", TXT, []],
    "does not count with another type": ["a.test", SPF, []],
  } as const;

  for (const [title, [name, type, want]] of Object.entries(rows)) {
    it(title, async () => {
      const ask = async () => partOf<dns2.Packet>({ answers: [{ name, type, data: "token" }] });
      assert.deepEqual(
        (await checkTxtPropagation(place, "token", { resolvers: [], ask })).having,
        want,
      );
    });
  }
});
