import { randomBytes } from "node:crypto";
import { readFileSync } from "node:fs";
import { runCommand } from "../../src/base/command.ts";
import { TestCluster } from "../../test/support/cluster/test-cluster.ts";
import { binaries } from "../../test/support/cluster/test-daemon.ts";
import { DeployProject } from "../../test/support/projects/deploy-project.ts";

// Deploys a folder of 100 MB and 10,000 files to a worker, and prints the time and the peak memory of each program.

const compose = (mount: string) => `
services:
  web:
    image: skep-test
    command: [sleep, "9999"]
    stop_signal: SIGKILL
    volumes: [${mount}]
    deploy: { placement: { constraints: [node.role == worker] }, update_config: { monitor: 1s } }
`;
const printPeak = `data:text/javascript,process.on("exit",()=>console.log("peak",process.resourceUsage().maxRSS))`;
const mebibytes = (kib: string | undefined) => Math.round(Number(kib) / 1024);

const cluster = await TestCluster.create({ managers: 1, workers: 1, images: [{}] });
try {
  const site = new DeployProject(cluster.first, "site", {});
  for (let index = 0; index < 10_000; index += 1)
    site.write({ [`www/${index % 100}/${index}`]: randomBytes(7_500).toString("base64") });
  const steps = {
    "without the folder": { "compose.yaml": compose("") },
    "read-only": { "compose.yaml": compose("./www:/www:ro") },
    unchanged: {},
    writable: { "compose.yaml": compose("./www:/www") },
    "one file changed": { "www/0/0": "new" },
  };
  const rows = [];
  for (const [step, files] of Object.entries(steps)) {
    site.write(files);
    const args = [
      "--import",
      printPeak,
      binaries.skep,
      "-H",
      `unix://${cluster.first.socket}`,
      "deploy",
      "--resolve-image",
      "never",
    ];
    const startMs = performance.now();
    const { stdout } = await runCommand(process.execPath, args, {
      cwd: site.folder,
      timeoutMs: 600_000,
    });
    const [managerMiB, workerMiB] = cluster.members.map(({ pid }) =>
      mebibytes(/VmHWM:\s*(\d+)/.exec(readFileSync(`/proc/${pid}/status`, "utf8"))?.[1]),
    );
    rows.push({
      step,
      seconds: Math.round((performance.now() - startMs) / 100) / 10,
      sent: /^Sending .*\((.*)\)/m.exec(stdout)?.[1] ?? "nothing",
      clientMiB: mebibytes(/^peak (\d+)/m.exec(stdout)?.[1]),
      managerMiB,
      workerMiB,
    });
  }
  console.table(rows);
} finally {
  await cluster.destroy();
}
