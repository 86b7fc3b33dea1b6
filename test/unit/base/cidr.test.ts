import assert from "node:assert/strict";
import * as fc from "fast-check";
import {
  bigIntToIp,
  cidrContains,
  cidrsOverlap,
  formatCidr,
  ipToBigInt,
  parseCidr,
} from "../../../src/base/cidr.ts";

describe("blocks of addresses", () => {
  const rows = [
    { given: "FD00:0:0:1::5/64", want: "fd00:0:0:1::/64" },
    { given: "::/0", want: "::/0" },
    { given: "64:ff9b::10.0.0.1/128", want: "64:ff9b::a00:1/128" },
    { given: "10.1.2.3/16", want: "10.1.0.0/16" },
  ];
  for (const { given, want } of rows) {
    it(`read ${given} as ${want}`, () => assert.equal(formatCidr(parseCidr(given)), want));
  }
  for (const given of [
    "",
    "fd00::",
    "fd00::/129",
    "fd00:::/64",
    "fe80::%eth0/64",
    "10.0.0.0/33",
    "10.0.0.0/8/8",
  ]) {
    it(`refuse "${given}"`, () =>
      assert.throws(() => parseCidr(given), { code: "INVALID_ARGUMENT" }));
  }
  it("keep the families apart", () => {
    assert.equal(cidrsOverlap(parseCidr("::/0"), parseCidr("0.0.0.0/0")), false);
    assert.equal(cidrContains(parseCidr("::/0"), "10.0.0.1"), false);
  });
  it("read every IPv6 address that they print", async () => {
    await fc.assert(
      fc.property(
        fc.bigInt(0n, 2n ** 128n - 1n),
        (value) => ipToBigInt(bigIntToIp(value, 6)) === value,
      ),
    );
  });
});
