import type { Command } from "commander";
import type { ChangeGuardFlags } from "../../operations/guard/choose-action.ts";
import {
  defaultTimeout,
  gracePeriodsOf,
  parseWaitTimeout,
} from "../../operations/releases/submit.ts";
import { type SwitchEvent, stopOrStart } from "../../operations/services/stop-and-start.ts";
import { listStackServices } from "../../operations/stacks/stack-state.ts";
import { withChangeGuardFlags } from "../input/guard-flags.ts";
import { type ProjectFlags, withProjectFlags } from "../project/open-project.ts";
import { namesInStack, stackAndServices } from "../project/stack-and-services.ts";
import { type OpenSession, type Session, showingEvents } from "../session.ts";

interface Flags extends ProjectFlags, ChangeGuardFlags {
  readonly detach?: boolean;
  readonly waitTimeout?: string;
}

const descriptions = {
  stop: "Stop the tasks of a stack; its services, releases, logs and data stay",
  start: "Start the services that `stack stop` has stopped",
};

/** Adds `skep stack stop` and `start`. */
export function addStopAndStart(stack: Command, open: OpenSession): void {
  for (const verb of ["stop", "start"] as const) {
    const command = stack
      .command(verb)
      .description(descriptions[verb])
      .argument("[name...]", "services of the project; or a stack, and services of that")
      .option("-d, --detach", "do not wait, and so ignore the order of depends_on")
      .option(
        "--wait-timeout <duration>",
        `maximum time to wait for the services (default: ${defaultTimeout})`,
      );
    if (verb === "stop") withChangeGuardFlags(command);
    withProjectFlags(command).action((words: string[], flags: Flags) =>
      run(open(), verb, words, flags),
    );
  }
}

async function run(
  session: Session,
  verb: "stop" | "start",
  words: string[],
  flags: Flags,
): Promise<void> {
  const options = {
    ...flags,
    timeoutMs: parseWaitTimeout(flags) / 1e6,
    graceMs: gracePeriodsOf(flags),
  };
  const { stack, names } = await stackAndServices(session, words, flags, "change");
  const all = (await listStackServices(session, stack)).map(({ Spec }) => Spec.Name);
  const chosen = namesInStack(stack, names.length > 0 ? names : all, all);
  session.setUnfinished?.(`run the command again to ${verb} the rest`);
  const showing = showingEvents<SwitchEvent>(session, ({ name }) =>
    session.print(`${verb === "stop" ? "Stopping" : "Starting"} service ${name}`),
  );
  const { unfinished, isTimedOut } = await stopOrStart(showing, verb, stack, chosen, options);
  if (unfinished.length === 0 || session.interrupted.aborted) return;
  const hint = `see \`skep stack ps ${stack}\` and \`skep stack logs ${stack}\``;
  const when = isTimedOut ? ` within ${flags.waitTimeout ?? defaultTimeout}` : "";
  throw new Error(`${unfinished.join(", ")} did not ${verb}${when}; ${hint}`);
}
