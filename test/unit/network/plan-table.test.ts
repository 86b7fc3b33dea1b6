import assert from "node:assert/strict";
import {
  type Chain,
  planNewTable,
  planTableChange,
  roundRobin,
} from "../../../src/network/kernel/plan-table.ts";

const base = (...rules: string[]): Chain => ({
  name: "in",
  hook: "type nat hook output priority -100",
  rules,
});

describe("planNewTable", () => {
  it("replaces an existing table in one transaction", () => {
    assert.equal(
      planNewTable("skep", [{ name: "a", rules: ["dnat to 10.0.0.2"] }, base("goto a")]),
      `table ip skep {
}
delete table ip skep
table ip skep {
  chain a {
    dnat to 10.0.0.2
  }
  chain in {
    type nat hook output priority -100; policy accept;
    goto a
  }
}
`,
    );
  });
});

describe("planTableChange", () => {
  it("replaces the rules of kept chains and deletes the others", () => {
    const before = [{ name: "a", rules: ["dnat to 10.0.0.2"] }, base("goto a")];
    const after = [{ name: "b", rules: ["dnat to 10.0.0.3"] }, base("goto b")];
    assert.equal(
      planTableChange("skep", before, after),
      `table ip skep {
  chain b {
  }
}
flush chain ip skep in
flush chain ip skep a
table ip skep {
  chain b {
    dnat to 10.0.0.3
  }
  chain in {
    goto b
  }
}
delete chain ip skep a
`,
    );
  });

  it("writes only the chains that differ", () => {
    const other = { name: "b", rules: ["dnat to 10.0.0.9"] };
    const before = [{ name: "a", rules: ["dnat to 10.0.0.2"] }, other, base("goto a")];
    const after = [{ name: "a", rules: ["dnat to 10.0.0.3"] }, other, base("goto a")];
    assert.equal(
      planTableChange("skep", before, after),
      `flush chain ip skep a
table ip skep {
  chain a {
    dnat to 10.0.0.3
  }
}
`,
    );
    assert.equal(planTableChange("skep", before, structuredClone(before)), "");
  });
});

describe("roundRobin", () => {
  const cases = [
    { name: "returns no rules without targets", given: [], want: [] },
    { name: "sends all connections to a single target", given: ["a"], want: ["tcp dnat to a"] },
    {
      name: "gives each of three targets a third of the connections",
      given: ["a", "b", "c"],
      want: [
        "tcp numgen inc mod 3 0 dnat to a",
        "tcp numgen inc mod 2 0 dnat to b",
        "tcp dnat to c",
      ],
    },
  ];
  for (const { name, given, want } of cases) {
    it(name, () => assert.deepEqual(roundRobin(given, "tcp "), want));
  }
});
