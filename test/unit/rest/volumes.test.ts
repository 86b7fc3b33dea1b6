import assert from "node:assert/strict";
import type { VolumeJson } from "../../../src/api/wire/volume.ts";
import { restBench } from "./support.ts";

describe("rest volume routes", () => {
  it("create, show and remove a volume", async () => {
    const { request } = restBench();
    const made = await request("POST", "/volumes/create", { Name: "data", Labels: { a: "1" } });
    assert.equal(made.status, 201);
    const shown = (await request("GET", "/volumes/data")).json() as VolumeJson;
    assert.deepEqual([shown.Driver, shown.Labels], ["local", { a: "1" }]);
    assert.equal((await request("DELETE", "/volumes/data")).status, 204);
    assert.equal((await request("GET", "/volumes/data")).status, 404);
    assert.deepEqual((await request("GET", "/volumes")).json(), { Volumes: [], Warnings: null });
  });

  it("prune only anonymous volumes unless asked for all, and never one in use", async () => {
    const { request } = restBench();
    for (const Name of ["", "named", "used"]) await request("POST", "/volumes/create", { Name });
    const prune = async (filters: object) =>
      (await request("POST", `/volumes/prune?filters=${JSON.stringify(filters)}`)).json();
    assert.deepEqual(await prune({}), { VolumesDeleted: ["volume0"], SpaceReclaimed: 100 });
    const all = { VolumesDeleted: ["named"], SpaceReclaimed: 100 };
    assert.deepEqual(await prune({ all: ["true"] }), all);
  });
});
