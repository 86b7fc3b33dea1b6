import assert from "node:assert/strict";
import { AddressBook } from "../../../src/rpc/discovery/address-book.ts";
import {
  type Contact,
  decodeAnnouncement,
  encodeAnnouncement,
} from "../../../src/rpc/discovery/announcement.ts";
import { chooseAddress, withoutOutdated } from "../../../src/rpc/discovery/choose-address.ts";
import { Hints } from "../../../src/rpc/discovery/hints.ts";

/** A contact with `nodeId` at `address`. It lists m1 at `m1At`. */
function at(address: string, nodeId: string, { m1At = address, instanceId = "i1" } = {}): Contact {
  const announcement = { instanceId, managers: [{ nodeId: "m1", address: m1At }] };
  return { address, nodeId, role: nodeId.startsWith("m") ? "manager" : "worker", announcement };
}

const silent = (address: string): Contact => ({ address, nodeId: "m1", role: "manager" });

describe("chooseAddress", () => {
  const clone = at("new", "m1", { instanceId: "i2" });
  const cases: Record<string, [Contact[], string]> = {
    "keeps the address if nobody answers": [[], "old"],
    "follows a manager that has moved": [[at("new", "m1")], "new"],
    "follows it if another node has its old address": [[at("old", "m2"), at("new", "m1")], "new"],
    "ignores what other nodes claim": [[at("w", "w1", { m1At: "new" })], "old"],
    "ignores a node that was demoted": [[{ ...at("new", "m1"), role: "worker" }], "old"],
    "ignores a clone while the original answers": [[clone, at("old", "m1")], "old"],
    "ignores a clone while an original without an announcement answers": [
      [clone, silent("old")],
      "old",
    ],
    "follows a manager without an announcement": [[silent("new")], "new"],
    "takes the source address behind NAT": [[at("nat", "m1", { m1At: "old" })], "nat"],
    "prefers the advertised address to a second interface": [
      [at("eth1", "m1", { m1At: "new" }), at("new", "m1")],
      "new",
    ],
    "returns to the advertised address of the same instance": [
      [at("old", "m1", { m1At: "new" }), at("new", "m1")],
      "new",
    ],
  };
  for (const [name, [contacts, want]] of Object.entries(cases))
    it(name, () => assert.equal(chooseAddress("m1", "old", contacts), want));
});

describe("a node whose leader has an older state", () => {
  const original = at("new", "m1", { instanceId: "i2" });
  const cases: Record<string, [contacts: Contact[], outdated: string[], want: string]> = {
    "stays while no other instance answers": [[at("old", "m1"), at("w", "w1")], ["old"], "old"],
    "moves to another instance": [[at("old", "m1"), original], ["old"], "new"],
    "ignores a second address of that leader": [
      [at("old", "m1"), at("eth1", "m1", { m1At: "old" })],
      ["old"],
      "old",
    ],
    "stays if both instances are outdated": [[at("old", "m1"), original], ["old", "new"], "old"],
  };
  for (const [name, [contacts, outdated, want]] of Object.entries(cases))
    it(name, () =>
      assert.equal(chooseAddress("m1", "old", withoutOutdated(contacts, outdated)), want),
    );
});

describe("AddressBook", () => {
  const record = (address: string) => ({ nodeId: "m1", address });

  it("replaces a recorded address until the record changes", () => {
    const book = new AddressBook(() => ({ nodeId: "m2", address: "own" }));
    let changes = 0;
    book.onChange(() => {
      changes += 1;
    });
    assert.deepEqual(book.update([record("old")], [at("new", "m1")]), [record("new")]);
    assert.deepEqual(book.update([record("old")], []), []);
    assert.deepEqual(
      [book.resolve(record("old")), book.resolve(record("newer"))],
      ["new", "newer"],
    );
    assert.equal(book.resolve({ nodeId: "m2", address: "former" }), "own");
    assert.equal(changes, 1);
  });
});

describe("Hints", () => {
  it("are new only once, so that two nodes that disagree do not wake each other forever", () => {
    const hints = new Hints();
    const results = [["a"], ["a"], [], ["a", "b"]].map((list) => hints.receive("w1", list));
    assert.deepEqual(results, [true, false, false, true]);
  });

  it("are bounded, and keep addresses that are no longer recorded", () => {
    const hints = new Hints();
    for (let index = 0; index < 200; index += 1) {
      hints.receive(`w${index}`, [`hint${index}`]);
      hints.setRecorded([`ip${index}`]);
    }
    assert.deepEqual([hints.received().length, hints.received()[0]], [32, "hint199"]);
    assert.deepEqual([hints.former().length, hints.former().at(-1)], [64, "ip198"]);
  });
});

describe("an announcement", () => {
  const withAddress = (address: unknown) => ({
    instanceId: "i1",
    managers: [{ nodeId: "m1", address }],
  });

  for (const address of ["10.0.0.1:2377", "[fd00::1]:2377"]) {
    it(`keeps the address ${address}`, () => {
      const sent = { ...withAddress(address), managers: [{ nodeId: "m1", address }] };
      assert.deepEqual(decodeAnnouncement(encodeAnnouncement(sent)), sent);
    });
  }

  for (const address of ["a.test:2377", "10.0.0.1", "10.0.0.1:0", "0.0.0.0:1", "[::1]:70000", 7]) {
    it(`drops the address ${address}`, () => {
      assert.deepEqual(decodeAnnouncement(JSON.stringify(withAddress(address)))?.managers, []);
    });
  }

  it("has the list that the previous release demands", () => {
    assert.deepEqual(JSON.parse(encodeAnnouncement({ instanceId: "i1", managers: [] })).epochs, []);
  });

  for (const line of ["", "null", "[]", '{"instanceId":"i1","managers":7}']) {
    it(`is malformed as '${line}'`, () => assert.equal(decodeAnnouncement(line), undefined));
  }
});
