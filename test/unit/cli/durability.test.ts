import { join } from "node:path";
import { Readable } from "node:stream";
import { backupKeyHeader } from "../../../src/api/wire/swarm-backup.ts";
import { writeOutputFile } from "../../../src/cli/output/output-file.ts";
import type { Session } from "../../../src/cli/session.ts";
import { backup } from "../../../src/cli/swarm/swarm-backup.ts";
import { packPath, unpackTo } from "../../../src/cli/volume/local-files.ts";
import {
  contextsPath,
  readContexts,
  writeContexts,
} from "../../../src/client/connection/contexts.ts";
import { storeCredentials } from "../../../src/client/connection/credential-store.ts";
import { durableChanges } from "../../support/disks/durable-changes.ts";
import { readFiles, tempFolder, writeFiles } from "../../support/folders.ts";
import { partOf } from "../../support/tables.ts";

const progress = {
  async *countBytes(chunks: AsyncIterable<Buffer>) {
    yield* chunks;
  },
  warnSkipped: () => {},
};

durableChanges("the CLI's files", {
  "keep the first context": {
    change: (HOME) => writeContexts(contextsPath({ HOME }), { current: "shop", known: {} }),
    read: (HOME) => readContexts(contextsPath({ HOME })).current,
    states: ["default", "shop"],
  },
  "keep the first login": {
    async change(folder) {
      const before = process.env["DOCKER_CONFIG"];
      process.env["DOCKER_CONFIG"] = join(folder, "docker");
      await storeCredentials({ username: "a", password: "b", serveraddress: "c" }).finally(() => {
        if (before === undefined) delete process.env["DOCKER_CONFIG"];
        else process.env["DOCKER_CONFIG"] = before;
      });
    },
    read: (folder) => JSON.parse(readFiles(folder)["docker/config.json"] ?? "{}"),
    states: [{}, { auths: { c: { auth: btoa("a:b") } } }],
  },
  "have a swarm backup before it is announced, and never without its key": {
    change(folder, acknowledge) {
      const headers = { [backupKeyHeader.toLowerCase()]: "secret" };
      const backUp = async () => Object.assign(Readable.from([Buffer.from("state")]), { headers });
      const print = (line: string) => line.startsWith("Wrote") && acknowledge();
      const session = partOf<Session>({ client: { swarm: { backUp: backUp as never } }, print });
      return backup(session, join(folder, "backup"), { keyFile: join(folder, "key") });
    },
    read: readFiles,
    states: [{}, { backup: "state", key: "secret\n" }],
    between: [{ key: "secret\n" }],
  },
  "replace an output file whole": {
    given: (folder) => writeFiles(folder, { out: "old" }),
    change: (folder) => writeOutputFile(join(folder, "out"), Readable.from([Buffer.from("new")])),
    read: readFiles,
    states: [{ out: "old" }, { out: "new" }],
  },
  "have whole files of a copied folder": {
    change(folder) {
      const source = writeFiles(tempFolder("source"), { "deep/a": "new" });
      return unpackTo(join(folder, "to"), packPath(source, "from", progress), progress);
    },
    read: (folder) => readFiles(folder)["to/deep/a"],
    states: [undefined, "new"],
  },
});
