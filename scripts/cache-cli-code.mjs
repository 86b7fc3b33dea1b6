// Writes V8's code cache of the command line's bundle beside it, for the Node that runs this script. The cache contains
// only functions that were used, so some commands run first. They fail at their first request.
// Usage: cache-cli-code.mjs BUNDLE
import { mkdtempSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import nodeModule, { createRequire } from "node:module";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { Script } from "node:vm";

const bundle = process.argv[2];
const script = new Script(nodeModule.wrap(readFileSync(bundle, "utf8")), { filename: bundle });
const project = mkdtempSync(join(tmpdir(), "skep-code-"));
const file = join(project, "compose.yaml");
writeFileSync(file, 'services:\n  web:\n    image: "web:1"\n    ports: [8080:80]\n    deploy: { replicas: 2 }\n');
process.on("exit", () => {
  rmSync(project, { recursive: true });
  // V8 does not notice every damage of a cache, so the file gets its name only when it is on the disk.
  writeFileSync(`${bundle}.new.code`, script.createCachedData(), { flush: true });
  renameSync(`${bundle}.new.code`, `${bundle}.code`);
  process.exitCode = 0;
});
for (const stream of [process.stdout, process.stderr]) stream.write = () => true;
const run = script.runInThisContext();
const commands = [["service", "create", "--help"], ["service", "ls"], ["deploy", "-f", file], ["stack", "config", "-f", file]];
for (const words of commands) {
  process.argv.splice(2, Infinity, "-H", `unix://${project}/no.sock`, ...words);
  run({}, createRequire(bundle), {}, bundle, dirname(bundle));
}
