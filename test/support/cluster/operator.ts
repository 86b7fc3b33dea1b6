import assert from "node:assert/strict";
import { until } from "../until.ts";
import { serviceOf } from "./test-cluster.ts";
import type { TestDaemon } from "./test-daemon.ts";
import { tasksOfVersion, untilServing } from "./versions.ts";

export type Operator = ReturnType<typeof operator>;

/** Works on one service with `versionedImage`, through Skep's or Docker's CLI. */
export function operator(daemon: TestDaemon, client: "skep" | "docker", name: string) {
  async function command(line: string, exitCodes = [0], program = client): Promise<string> {
    const { exitCode, stdout, stderr } = await daemon[program](
      ...line.replaceAll("NAME", name).split(" "),
    );
    assert.ok(exitCodes.includes(exitCode), `${program} ${line}: exit ${exitCode}: ${stderr}`);
    return stdout + stderr;
  }
  return {
    client,
    /** Runs a command line, in which NAME stands for the service. */
    command,
    /** Runs `service LINE`. */
    run: (line: string, exitCodes = [0]) => command(`service ${line}`, exitCodes),
    /** The revisions, newest first, such as "2 failed, 1 completed". */
    async history(): Promise<string> {
      const text = await command("service history --format json NAME", [0], "skep");
      const rows: { Number: string; Outcome: string }[] = text
        .trim()
        .split("\n")
        .map((line) => JSON.parse(line));
      return rows.map((row) => `${row.Number} ${row.Outcome}`).join(", ");
    },
    inspect: () => serviceOf(daemon, name),
    tasks: (version: string) => tasksOfVersion(daemon, name, version),
    serves: (version: string, count: number) => untilServing(daemon, name, version, count),
    reaches: (state: string) =>
      until(
        `${name} is ${state}`,
        90_000,
        async () => (await serviceOf(daemon, name)).UpdateStatus?.State === state,
        200,
      ),
  };
}
