import assert from "node:assert/strict";
import { must } from "../../../src/base/assert.ts";
import { resolveLocally } from "../../../src/dns/handlers/resolve.ts";
import { readQuery, writeForwardQuery } from "../../../src/dns/wire.ts";
import { buildZone } from "../../support/builds/build-zone.ts";

const bytes = (hex: string) => Buffer.from(hex.replaceAll(" ", ""), "hex");
/** Asks for the A records of "me". */
const question = "026d6500 0001 0001";
/** A query with the flags RD, AD and CD. */
const queryWith = (opt: string, id = "0007") =>
  bytes(`${id} 0130 0001 0000 0000 0001 ${question} ${opt}`);
const dnssecAndCookie = "00 0029 04d0 00 00 8000 000c 000a 0008 0102030405060708";

describe("EDNS", () => {
  const zone = buildZone({
    networks: [{ id: "n", name: "n", internal: false, subnet: "10.0.0.0/24" }],
    attachments: [{ networkId: "n", address: "10.0.0.5/24" }],
    ownNames: ["me"],
    endpoints: [],
    services: [],
  });
  const cases = [
    {
      name: "answers with an OPT record, and repeats the flags DO and CD",
      given: { opt: dnssecAndCookie, bytesMax: 512 },
      want: `8190 0001 0001 0000 0001 ${question} c00c 0001 0001 00000003 0004 0a000005 00 0029 1000 00 00 8000 0000`,
    },
    {
      name: "keeps the OPT record in a truncated answer",
      given: { opt: dnssecAndCookie, bytesMax: 40 },
      want: `8390 0001 0000 0000 0001 ${question} 00 0029 1000 00 00 8000 0000`,
    },
    {
      name: "answers an unknown version with BADVERS",
      given: { opt: "00 0029 04d0 00 01 0000 0000", bytesMax: 512 },
      want: `8190 0001 0000 0000 0001 ${question} 00 0029 1000 01 00 0000 0000`,
    },
  ];
  for (const { name, given, want } of cases) {
    it(name, () => {
      const query = must(readQuery(queryWith(given.opt)), "query");
      assert.deepEqual(resolveLocally(query, zone, 0, given.bytesMax), bytes(`0007 ${want}`));
    });
  }

  it("forwards flags, size and options", () => {
    const query = must(readQuery(queryWith(dnssecAndCookie)), "query");
    assert.deepEqual(writeForwardQuery(query), queryWith(dnssecAndCookie, "0000"));
  });

  it("does not read a query whose options are cut off or longer than 1 KiB", () => {
    assert.equal(readQuery(queryWith(dnssecAndCookie.slice(0, -2))), undefined);
    assert.equal(
      readQuery(queryWith(`00 0029 04d0 00 00 0000 0401 ${"00".repeat(1025)}`)),
      undefined,
    );
  });
});
