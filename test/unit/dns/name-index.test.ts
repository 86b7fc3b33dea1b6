import assert from "node:assert/strict";
import * as fc from "fast-check";
import {
  type NamedEndpoint,
  type NamedService,
  NameIndex,
  type NameSources,
} from "../../../src/dns/name-index.ts";

const names = ["web", "db", "tasks.web", "x"];
const endpoint = fc.record({
  networkId: fc.constantFrom("n1", "n2"),
  taskId: fc.constantFrom("", "t"),
  taskName: fc.constantFrom(...names),
  serviceId: fc.constantFrom("", "s1", "s2"),
  address: fc.nat({ max: 5 }).map((last) => `10.0.0.${last}/24`),
  aliases: fc.subarray(names),
  serving: fc.boolean(),
});
const service = fc.record({
  id: fc.constantFrom("s1", "s2"),
  name: fc.constantFrom(...names),
  mode: fc.constantFrom("VIP" as const, "DNSRR" as const),
  virtualIps: fc.subarray([{ networkId: "n1", address: "10.0.0.9/24" }]),
  aliases: fc.subarray([{ networkId: "n2", names: ["db"] }]),
});
const sources = fc.record({
  endpoint: fc.array(fc.option(endpoint), { maxLength: 6 }),
  service: fc.array(service, { maxLength: 2 }),
});

/**
 * Endpoints have their position in the list as their name, so that from one state to the next some stay, some change
 * and some are removed.
 */
function sourcesOf(given: {
  endpoint: readonly (NamedEndpoint | null)[];
  service: readonly NamedService[];
}): NameSources {
  return {
    network: new Map(),
    endpoint: new Map(
      given.endpoint.flatMap((each, at) => (each === null ? [] : [[String(at), each] as const])),
    ),
    service: new Map(given.service.map((each) => [each.id, each])),
  };
}

function allAnswers(index: NameIndex): unknown {
  const sorted = (addresses: readonly string[] = []) =>
    [...addresses].sort((a, b) => (a < b ? -1 : 1));
  return ["n1", "n2"].flatMap((network) => [
    ...["web", "db", "tasks.web", "tasks.db", "x"].map((name) => [
      sorted(index.serviceAnswers(network, name).flatMap(({ addresses }) => addresses)),
      sorted(index.endpointAnswer(network, name).all),
    ]),
    ...[0, 1, 2, 3, 4, 5, 9].map((last) => index.nameOf(network, `10.0.0.${last}`) !== undefined),
  ]);
}

describe("NameIndex", () => {
  it("answers after many updates like a new index", async () => {
    await fc.assert(
      fc.property(fc.array(sources, { minLength: 1, maxLength: 6 }), (states) => {
        const updated = new NameIndex();
        const fresh = new NameIndex();
        const all = states.map(sourcesOf);
        for (const state of all) updated.update(state);
        fresh.update(all[all.length - 1] ?? sourcesOf({ endpoint: [], service: [] }));
        assert.deepEqual(allAnswers(updated), allAnswers(fresh));
      }),
      { numRuns: 300 },
    );
  });
});
