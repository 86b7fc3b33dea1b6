import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import {
  installYieldRules,
  removeYieldRules,
} from "../../../../../../src/platform/sites/worker/floating/yield-rules.ts";
import { tempFolder } from "../../../../../support/folders.ts";
import { standIn } from "../../../../../support/programs/stand-in.ts";

describe("the rules with which a host gives way", () => {
  for (const [ip, family, claim] of [
    ["192.0.2.1", "arp", /arp saddr ip 192.0.2.1 oif @\w+ drop/],
    ["fd00::1", "ip6", /ip6 saddr fd00::1 .* drop/],
  ] as const) {
    it(`are in the ${family} table for ${ip}`, async () => {
      const file = join(tempFolder("give-way"), "rules");
      const restore = standIn("nft", `cat >> '${file}'`);
      try {
        await installYieldRules(ip);
        await removeYieldRules(ip);
      } finally {
        restore();
      }
      const rules = readFileSync(file, "utf8");
      assert.match(rules, new RegExp(`^table ${family} .*delete table ${family} `, "s"));
      assert.match(rules, claim);
    });
  }
});
