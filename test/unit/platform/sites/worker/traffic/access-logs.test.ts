import assert from "node:assert/strict";
import { readdirSync, statSync } from "node:fs";
import { join } from "node:path";
import { silentLogger } from "../../../../../../src/base/log.ts";
import { parseAccessLine } from "../../../../../../src/platform/sites/worker/proxy/plans/access-log.ts";
import { AccessLogFiles } from "../../../../../../src/platform/sites/worker/traffic/access-log-files.ts";
import { FakeClock } from "../../../../../support/fakes/fake-clock.ts";
import { tempFolder } from "../../../../../support/folders.ts";
import { oneByOne } from "../../../../../support/one-by-one.ts";

describe("a line of the access log", () => {
  for (const [given, want] of Object.entries({
    '17 web a.test "GET /" 3 abcdefghijklmnopqrstuvwxy:80': 'a.test "GET /" 3 abcdefghijkl',
    "17 web a.test 0 <NOSRV>": "a.test 0 -",
    '17 web "\x1b[2J\xe4\r"': '"\\x1b[2J\\xe4\\x0d"',
    "17 - a bad request": undefined,
    "17 ../web x": undefined,
    "No such event sink": undefined,
  })) {
    it(`reads ${JSON.stringify(given)}`, () => {
      const line = parseAccessLine(Buffer.from(`- 200 -- 0 0 0 3 3 ${given}`, "latin1"));
      assert.deepEqual(line, want && { serviceId: "web", atMs: 17, text: want });
    });
  }
});

describe("the files of access logs", () => {
  let folder: string;
  let files: AccessLogFiles;

  const textsOf = async (serviceId: string, options = {}) => {
    const texts: string[] = [];
    for await (const { data } of oneByOne(files.read(serviceId, options)))
      texts.push(String(data).trim());
    return texts;
  };

  beforeEach(async () => {
    folder = tempFolder("access");
    files = new AccessLogFiles({
      folder,
      fileBytes: 400,
      clock: new FakeClock(),
      log: silentLogger,
    });
    await files.append([{ serviceId: "quiet", atMs: 0, text: "only" }]);
    for (let n = 10; n < 65; n += 1) {
      await files.append([{ serviceId: "web", atMs: n, text: `line${n}` }]);
    }
  });

  it("keep two files of each service, and read across them", async () => {
    const sizes = readdirSync(join(folder, "web")).map(
      (name) => statSync(join(folder, "web", name)).size,
    );
    assert.ok(sizes.length === 2 && Math.max(...sizes) <= 400);
    assert.deepEqual(await textsOf("web", { tail: 3 }), ["line62", "line63", "line64"]);
    assert.deepEqual(await textsOf("web", { sinceMs: 64 }), ["line64"]);
    assert.deepEqual([await textsOf("quiet"), await textsOf("unknown")], [["only"], []]);
  });

  it("go with their service", async () => {
    await files.keepOnly((serviceId) => serviceId === "quiet");
    assert.deepEqual(readdirSync(folder), ["quiet"]);
  });
});
