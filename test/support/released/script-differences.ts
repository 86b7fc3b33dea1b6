import type { Step } from "./recorded-script.ts";
import { isEarlier } from "./released-build.ts";

/**
 * Why a script may get another exit code than from an earlier version. The wider `refuse` of 0.7.0 stays because teams
 * may rely on it by now, but it is no reason for a later change.
 */
type Reason = "lost data" | "wrong access" | "a corrected result" | "the wider refuse of 0.7.0";

export interface ScriptDifference {
  /** The version that made the change. It concerns the scripts of all earlier versions. */
  readonly since: string;
  /** Each is the end of one command in those scripts. */
  readonly steps: readonly string[];
  readonly exitCode: number;
  readonly reason: Reason;
  /** Words from that version's section of docs/reference/upgrading.md. */
  readonly note: string;
}

/** All intended differences between today's exit codes and those in test/released/COMMIT/script.txt. */
export const scriptDifferences: readonly ScriptDifference[] = [
  {
    since: "0.7.0",
    steps: ["# to a database's earlier image"],
    exitCode: 1,
    reason: "lost data",
    note: "exits with 1 if nothing else would change",
  },
  {
    since: "0.7.0",
    steps: ["# that undoes a manual change"],
    exitCode: 1,
    reason: "the wider refuse of 0.7.0",
    note: "in scripts if they would undo manual changes",
  },
  {
    since: "0.7.0",
    steps: ["# with a further file", "# without the shell's variables"],
    exitCode: 1,
    reason: "the wider refuse of 0.7.0",
    note: "such as a different set of compose files, a forgotten shell variable",
  },
  {
    since: "0.7.0",
    steps: ["scale -d api=2=3"],
    exitCode: 125,
    reason: "a corrected result",
    note: "`service scale web=3=4` is refused",
  },
  {
    since: "0.8.0",
    steps: ["# after the service was rolled back by hand", "rollback --keep-variables"],
    exitCode: 0,
    reason: "a corrected result",
    note: "exits with 0 again if the services already run what it would restore",
  },
  {
    since: "0.8.0",
    steps: ["# after an automatic rollback"],
    exitCode: 0,
    reason: "a corrected result",
    note: "`service rollback` exits with 0 and changes nothing",
  },
  {
    since: "0.8.0",
    steps: ["# while the update is paused"],
    exitCode: 2,
    reason: "a corrected result",
    note: "`stack diff` reports that as a change",
  },
  {
    since: "0.8.0",
    steps: ["-f route.yaml", "-f mount.yaml", "-f security.yaml", "address.yaml address"],
    exitCode: 1,
    reason: "wrong access",
    note: "A file with a mistyped route, `host_ip`, `security_opt` or `ro`",
  },
];

/** The intended difference for a step of this version's script, if there is one. */
export function differenceOf(version: string, { command }: Step): ScriptDifference | undefined {
  return scriptDifferences.find(
    ({ since, steps }) => isEarlier(version, since) && steps.some((end) => command.endsWith(end)),
  );
}
