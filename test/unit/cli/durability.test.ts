import { join } from "node:path";
import { Readable } from "node:stream";
import tar from "tar-stream";
import { backupKeyHeader } from "../../../src/api/wire/swarm-backup.ts";
import { fetchedHeader } from "../../../src/api/wire/volume-backup.ts";
import { writeOutputFile } from "../../../src/cli/output/output-file.ts";
import type { Session } from "../../../src/cli/session.ts";
import { backup } from "../../../src/cli/swarm/swarm-backup.ts";
import { fetchPath } from "../../../src/cli/volume/fetch-path.ts";
import { packPath } from "../../../src/cli/volume/pack-path.ts";
import { unpackTo } from "../../../src/cli/volume/unpack-to.ts";
import {
  contextsPath,
  readContexts,
  writeContexts,
} from "../../../src/client/connection/contexts.ts";
import { storeCredentials } from "../../../src/client/connection/credential-store.ts";
import { durableChanges } from "../../support/disks/durable-changes.ts";
import { readFiles, tempFolder, writeFiles } from "../../support/folders.ts";
import { partOf } from "../../support/tables.ts";

const progress = { add: () => {}, warnSkipped: () => {} };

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
      return unpackTo(
        join(folder, "to"),
        Readable.from(packPath(source, "from", progress)),
        progress,
      );
    },
    read: (folder) => readFiles(folder)["to/deep/a"],
    states: [undefined, "new"],
  },
  "have a file from a backup before it is announced": {
    change: (folder, acknowledge) => fetchInto(folder, false, [Buffer.from("new")], acknowledge),
    read: (folder) => readFiles(folder)["conf"],
    states: [undefined, "new"],
  },
  "have all or nothing of a folder from a backup": {
    change(folder, acknowledge) {
      const archive = tar.pack();
      archive.entry({ name: "_data/conf/a" }, "1");
      archive.entry({ name: "_data/conf/deep/b" }, "2");
      archive.finalize();
      return fetchInto(folder, true, archive, acknowledge);
    },
    read: (folder) => readFiles(join(folder, "conf")),
    states: [{}, { a: "1", "deep/b": "2" }],
  },
});

function fetchInto(
  destination: string,
  isFolder: boolean,
  content: Iterable<Buffer> | AsyncIterable<unknown>,
  print: () => void,
): Promise<void> {
  const fetched = { ID: "1", Time: "2026-01-01T00:00:00Z", Folder: isFolder, Mode: 0o644 };
  const headers = { [fetchedHeader.toLowerCase()]: JSON.stringify(fetched) };
  const fetch = async () => Object.assign(Readable.from(content), { headers });
  const session = partOf<Session>({ client: { backups: { fetch: fetch as never } }, print });
  return fetchPath(session, { volume: "data", path: "conf", destination });
}
