import assert from "node:assert/strict";
import {
  isResponseTo,
  readQuery,
  writeError,
  writeFormatError,
  writeForwardQuery,
} from "../../../src/dns/wire.ts";
import type { FuzzTarget } from "./fuzz.ts";

const serverFailure = 2;
/** Asks for the A records of "web.back". */
const question = "03776562046261636b0000010001";
/** An OPT record with the DO bit and a cookie. */
const opt = "00002904d000008000000c000a00080102030405060708";

/** Queries as containers send them. Each that is accepted must be fit to be answered and forwarded. */
export const dnsTarget: FuzzTarget = {
  name: "DNS queries",
  samples: [`123401000001000000000000${question}`, `123401200001000000000001${question}${opt}`].map(
    (hex) => Buffer.from(hex, "hex"),
  ),
  run(packet) {
    const query = readQuery(packet);
    if (query === undefined) {
      writeFormatError(packet);
      return;
    }
    assert.ok(isResponseTo(writeError(query, serverFailure), query.id, query.question));
    assert.deepEqual(readQuery(writeForwardQuery(query))?.question, query.question);
  },
};
