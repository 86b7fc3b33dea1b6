import type { Command } from "commander";
import type { ChangeGuardFlags } from "../../operations/guard/choose-action.ts";
import { updateNode } from "../../operations/nodes/update-node.ts";
import { parseDuration } from "../../project/values/values.ts";
import { withChangeGuardFlags } from "../input/guard-flags.ts";
import type { OpenSession } from "../session.ts";

interface DrainFlags extends ChangeGuardFlags {
  readonly wait?: boolean;
  readonly stopBlocked?: boolean;
  readonly timeout?: string;
}

/** Adds `skep node drain`, which docker does not have. It sets the availability and can wait for the tasks to move. */
export function addNodeDrain(node: Command, open: OpenSession): void {
  withChangeGuardFlags(node.command("drain"))
    .description("Move all tasks, with their volumes, away from a node")
    .argument("<node>")
    .option(
      "-w, --wait",
      "wait until no task runs on the node, and the services' volumes have left",
    )
    .option(
      "--timeout <duration>",
      "maximum time to wait (default: 10m, plus the time for moving volumes)",
    )
    .option(
      "--stop-blocked",
      "stop the tasks whose data cannot move, until the node is active again",
    )
    .action(async (name: string, { timeout, ...flags }: DrainFlags) => {
      const timeoutMs =
        timeout === undefined ? undefined : parseDuration("--timeout", timeout) / 1e6;
      const session = open();
      await updateNode(session, name, { ...flags, availability: "drain", timeoutMs });
      session.print(name);
    });
}
