import assert from "node:assert/strict";
import dns2 from "dns2";
import * as fc from "fast-check";
import { must } from "../../../src/base/assert.ts";
import { BitWriter } from "../../../src/dns/bit-writer.ts";
import {
  type AnswerRecord,
  isResponseTo,
  readQuery,
  writeAnswer,
  writeError,
} from "../../../src/dns/wire.ts";

const bytes = (hex: string) => Buffer.from(hex.replaceAll(" ", ""), "hex");
const queryFor = (question: string) =>
  must(readQuery(bytes(`0007 0100 0001 0000 0000 0000 ${question}`)), "query");

function decoded(records: readonly AnswerRecord[]) {
  const answer = writeAnswer(queryFor("024d6500 00ff 0001"), { code: 0, records, ttlSeconds: 3 });
  return dns2.Packet.parse(answer).answers.map(({ address, domain }) => address ?? domain);
}

describe("DNS messages through dns2", () => {
  it("writes the same bits as dns2's own writer", async () => {
    const word = fc.tuple(fc.nat(), fc.integer({ min: 0, max: 32 }));
    await fc.assert(
      fc.property(fc.array(word, { maxLength: 80, size: "max" }), (words) => {
        const fields = words.flatMap(([value, split]) =>
          [split, 32 - split].map((bits) => ({ value, bits })),
        );
        const [ours, theirs] = [new BitWriter(), new dns2.Packet.Writer()];
        for (const { value, bits } of fields)
          for (const writer of [ours, theirs]) writer.write(value, bits);
        assert.deepEqual(ours.toBuffer(), theirs.toBuffer());
      }),
    );
  });

  it("refuses counts that the packet does not have", () => {
    assert.equal(readQuery(bytes("0007 0100 ffff ffff ffff ffff")), undefined);
  });

  it("repeats unusual questions byte for byte", () => {
    for (const question of [
      "00 0002 0001",
      "0400ff5c4100 0000 0000",
      "0161 0161 0161 00 0001 0001",
    ]) {
      const query = queryFor(question);
      assert.ok(isResponseTo(writeError(query, 2), 7, query.question), question);
    }
  });

  it("writes the longest answer", () => {
    const addresses = Array.from({ length: 512 }, (_, index) => `fd00::${index + 1}`);
    assert.deepEqual(decoded(addresses.map((address) => ({ type: "AAAA", address }))), addresses);
  });

  it("shortens a container's name to a label", () => {
    assert.deepEqual(decoded([{ type: "PTR", name: `${"a".repeat(70)}.net` }]), [
      `${"a".repeat(63)}.net`,
    ]);
  });
});
