// Runs the simulation tests, or with arguments only the cluster simulator (see test/simulator/cluster/main.ts).
import { spawn } from "node:child_process";

const args = process.argv.slice(2);
const command =
  args.length === 0
    ? ["node_modules/.bin/mocha", ["dist/test/simulation/**/*.test.js"]]
    : [process.execPath, ["dist/test/simulator/cluster/main.js", ...args]];
spawn(...command, { stdio: "inherit" }).on("close", (code) => process.exit(code ?? 1));
