import { mkdirSync } from "node:fs";
import { join } from "node:path";
import { tryCommand } from "../../../src/base/command.ts";
import { TestCluster } from "../cluster/test-cluster.ts";
import type { TestDaemon } from "../cluster/test-daemon.ts";
import type { Section, Step } from "./recorded-script.ts";

export interface StepResult {
  readonly step: Step;
  readonly exitCode: number;
  readonly output: string;
}

/** Web servers on port 80. Skep takes those named postgres for databases. */
const images = ["app:1", "app:2", "postgres:1", "postgres:2"].map((tag) => ({
  tag,
  cmd: ["sh", "-c", "trap exit TERM; httpd -f -h /www & wait"],
  files: { "www/index.html": tag },
}));

/** Runs a script on a new cluster of this build, with the manager h1 and the worker h2. */
export async function runScript(
  sections: readonly Section[],
  build: string,
  onResult: (result: StepResult) => void,
): Promise<void> {
  const cluster = await TestCluster.create({ managers: 1, workers: 1, images, build });
  try {
    await cluster.heartbeatEvery("60s");
    let running: Promise<void>[] = [];
    for (const section of sections) {
      if (section.isAlone) await Promise.all(running);
      running.push(runSection(cluster.first, section, onResult));
      if (!section.isAlone) continue;
      await Promise.all(running);
      running = [];
    }
    await Promise.all(running);
  } finally {
    await cluster.destroy();
  }
}

// The commands run in the manager's network, without a terminal, and without this machine's settings.
async function runSection(
  { host, build, socket }: TestDaemon,
  { name, steps }: Section,
  onResult: (result: StepResult) => void,
): Promise<void> {
  const cwd = join(host.stateDir, "script", name);
  mkdirSync(cwd, { recursive: true });
  const env = {
    PATH: `${join(build, "bin")}:${process.env["PATH"]}`,
    HOME: join(host.stateDir, "script"),
    SKEP_HOST: `unix://${socket}`,
  };
  for (const step of steps) {
    const args = [`--net=/run/netns/${host.name}`, "sh", "-c", step.command];
    const { exitCode, stdout, stderr } = await tryCommand("nsenter", args, {
      cwd,
      env,
      timeoutMs: 300_000,
    });
    onResult({ step, exitCode, output: stdout + stderr });
  }
}
