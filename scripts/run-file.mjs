// Runs single test files without a whole build.
// Usage: run-file.mjs FILE.test.ts … [--watch] [OPTIONS OF MOCHA]
import { spawnSync } from "node:child_process";
import { existsSync } from "node:fs";
import { relative, resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { bundleChanged, compileChanged, lastEditMs } from "./compile-changed.mjs";

const words = process.argv.slice(2);
const isFile = (word) => word.endsWith(".test.ts");
// npm changes to the project's folder, and tells where the command was typed.
const files = words.filter(isFile).map((word) => relative(".", resolve(process.env.INIT_CWD ?? ".", word)));
const options = words.filter((word) => !isFile(word) && word !== "--watch");
const missing = files.find((path) => !existsSync(path));
if (files.length === 0 || missing !== undefined) {
  const fault = missing === undefined ? "no test file is named" : `there is no file ${missing}`;
  console.error(`${fault}; run, for example: npm run test:file -- test/unit/tidy.test.ts`);
  process.exit(2);
}

if (words.includes("--watch")) await runAfterEachEdit();
else process.exitCode = await run();

async function run() {
  try {
    await compileChanged();
    if (files.some((path) => /^test\/(contract|integration|app|host)\//.test(path))) bundleChanged();
  } catch (error) {
    // esbuild has printed its own errors.
    if (error.errors === undefined) console.error(error.message);
    return 1;
  }
  // As in test/support/runner/main.ts, only npm gets these certificates.
  const { NODE_EXTRA_CA_CERTS = "", ...env } = process.env;
  const { status } = spawnSync(process.execPath, ["dist/test/support/runner/files-main.js", ...files, ...options], {
    stdio: "inherit",
    env: { ...env, SKEP_TEST_EXTRA_CA_CERTS: NODE_EXTRA_CA_CERTS },
  });
  return status ?? 1;
}

// Polling also sees a file that an editor saves by renaming.
async function runAfterEachEdit() {
  for (;;) {
    const seenMs = lastEditMs();
    await run();
    console.log("Waiting for an edit. Ctrl-C ends.");
    while (lastEditMs() === seenMs) await sleep(500);
  }
}
