import assert from "node:assert/strict";
import type { MountInput } from "../../../../../src/gen/skep/Mount.ts";
import { featureNames } from "../../../../../src/model/features/features.ts";
import { toTimestamp } from "../../../../../src/model/time.ts";
import { ClusterImageInventory } from "../../../../../src/platform/images/manager/image-inventory.ts";
import {
  lossWarning,
  unmountedVolumeWarnings,
  withUnmountedVolumeNote,
} from "../../../../../src/platform/images/manager/unmounted-volumes.ts";
import { aNode, aTask, aTaskSpec } from "../../../../support/fakes/builders.ts";
import { createMemoryStore } from "../../../../support/fakes/memory-proposer.ts";
import { aHost, aNamedService, stateWith } from "../../../../support/fakes/states.ts";
import { table } from "../../../../support/tables.ts";

const named = (target: string): MountInput => ({ type: "VOLUME", source: "data", target });
const anonymous: MountInput = { type: "VOLUME", target: "/db/data" };
const volumes = ["/var/lib/postgresql/data"];
const tmpfs = (target: string): MountInput => ({ type: "TMPFS", target });

describe("the warning about an image's VOLUME /db/data/", () => {
  const cases: { name: string; given: MountInput[]; want?: RegExp }[] = [
    { name: "no mount", given: [], want: /^data in \/db\/data is lost .* VOLUME there: mount/ },
    { name: "a named volume there", given: [named("/db//data")] },
    { name: "a bind there", given: [{ type: "BIND", source: "/srv", target: "/db/data" }] },
    { name: "a tmpfs there", given: [tmpfs("/db/data")] },
    { name: "a tmpfs above", given: [tmpfs("/db")] },
    { name: "an anonymous volume", given: [anonymous], want: /its volume has no name/ },
    {
      name: "an anonymous cache",
      given: [{ ...anonymous, volume: { labels: { "skep.volume": "cache" } } }],
    },
    { name: "a volume above", given: [named("/db")], want: /covers the mount at \/db:/ },
    { name: "volumes above and there", given: [named("/db"), named("/db/data")] },
    { name: "a volume below", given: [named("/db/data/15")], want: /VOLUME there: mount/ },
    { name: "a volume at a similar path", given: [named("/db/dat")], want: /VOLUME there: mount/ },
  ];
  for (const { name, given, want } of cases) {
    it(`is ${want ? "given" : "not given"} with ${name}`, () => {
      const mounts = aTaskSpec({ container: { mounts: given } }).container?.mounts ?? [];
      assert.match(lossWarning("/db/data/", mounts) ?? "none", want ?? /^none$/);
    });
  }
});

describe("a running task whose image has a VOLUME", () => {
  const image = { id: "sha256:1", tags: [{ name: "db:1" }], volumes: ["/data"] };
  const node = aNode({ id: "n", description: { images: { images: [image] } } });
  const { store, seed } = createMemoryStore();
  seed("node", node);
  const view = store.view();
  const noted = (nowMs: number, more: Parameters<typeof aTask>[0] = {}) => {
    const status = { state: "RUNNING", message: "started", timestamp: toTimestamp(0) } as const;
    const task = aTask({ nodeId: "n", spec: { container: { image: "db:1" } }, status, ...more });
    const shown = withUnmountedVolumeNote(
      { view, imageInventory: new ClusterImageInventory(), nowMs },
      task,
    ).status;
    return [shown?.message, shown?.err].map((text) => text?.split(" is ")[0]);
  };

  it("has the warning as its error text only while it is new", () => {
    assert.deepEqual(noted(1_000), ["warning: data in /data", "warning: data in /data"]);
    assert.deepEqual(noted(600_000), ["warning: data in /data", ""]);
  });

  it("has none if it belongs to a job", () => {
    assert.deepEqual(noted(1_000, { jobIteration: { index: 0 } }), ["started", ""]);
  });
});

table(
  "the warning about a database without a named volume",
  (features: readonly string[]) => {
    const image = { id: "sha256:1", tags: [{ name: "postgres:17" }], volumes, traits: { volumes } };
    const node = aHost(
      1,
      { images: { images: [image] }, features: [...features] },
      { role: "MANAGER" },
    );
    const service = aNamedService("db", {
      task: aTaskSpec({ container: { image: "postgres:17" } }),
    });
    const context = {
      view: stateWith({ node: [node] }),
      imageInventory: new ClusterImageInventory(),
      nowMs: 0,
    };
    return unmountedVolumeWarnings(context, service).join();
  },
  {
    "is not given if all managers keep its data": [featureNames, ""],
    "names a manager that would not": [[], /persists only under a leader .* upgrade host1$/],
  },
);
