import assert from "node:assert/strict";
import { silentLogger } from "../../../../src/base/log.ts";
import { unknownLinkStatus } from "../../../../src/client/connection/polled-status.ts";
import { parsePolicy } from "../../../../src/rest/access/rights.ts";
import { RestApp } from "../../../../src/rest/app.ts";
import { FakeBackend } from "../../../support/fakes/fake-backend.ts";
import { FakeClock } from "../../../support/fakes/fake-clock.ts";
import { seededRandom } from "../../../support/seeded-random.ts";

describe("the managers in a beacon", () => {
  for (const [user, isTold] of Object.entries({ reader: true, deployer: true, stranger: false }))
    it(`are ${isTold ? "told to" : "kept from"} a ${user}`, () => {
      const deps = { clock: new FakeClock(), random: seededRandom(1), log: silentLogger };
      const backend = new FakeBackend(deps);
      const Managers = [{ NodeID: "a", Addr: "192.0.2.1:2377", SSH: "", Down: false }];
      backend.node.linkStatus = () => ({ ...unknownLinkStatus, Managers });
      const readPolicy = () => parsePolicy("reader: read\ndeployer: deploy=shop", "access");
      const app = new RestApp({ ...deps, backend, readPolicy });
      const beacon = app.linkStatus({ user, via: "tls", from: "192.0.2.9", disconnect() {} });
      assert.deepEqual(beacon.Managers, isTold ? Managers : []);
      assert.equal(deps.clock.pending, 0);
    });
});
