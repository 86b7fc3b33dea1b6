import type { Command } from "commander";
import { listReleases } from "../../operations/stacks/release-calls.ts";
import { listStackServices } from "../../operations/stacks/stack-state.ts";
import { scopedName, serviceNameOf } from "../../project/names.ts";
import { parseLogFilter } from "../output/log-filter.ts";
import { type ProjectFlags, withProjectFlags } from "../project/open-project.ts";
import { namesInStack, stackAndServices } from "../project/stack-and-services.ts";
import type { OpenSession, Session } from "../session.ts";
import { type LogTarget, mergedLines } from "./merged-lines.ts";
import { type LineFlags, printLines, withLogFlags } from "./print-lines.ts";

/** Adds `skep stack logs`. */
export function addStackLogs(parent: Command, open: OpenSession): void {
  const command = parent
    .command("logs")
    .description(
      "Show the logs of a stack in chronological order, including those of removed tasks",
    )
    .argument("[name...]", "services of the project; or a stack, and services of that");
  withLogFlags(command)
    .option("-t, --timestamps", "show timestamps")
    .option("--raw", "show only the output, without the names of the tasks");
  withProjectFlags(command).action(async (words: string[], flags: LineFlags & ProjectFlags) => {
    const session = open();
    // Validate the flags before the first request.
    parseLogFilter(flags, session.now());
    await showStackLogs(session, words, flags);
  });
}

/** `words` are `[STACK] [SERVICE…]`. */
export async function showStackLogs(
  session: Session,
  words: readonly string[],
  flags: LineFlags & ProjectFlags,
): Promise<void> {
  const { stack, names } = await stackAndServices(session, words, flags);
  const target = await stackLogTarget(session, stack, names);
  await printLines(session, target, flags, scopedName(stack, ""));
}

/** Throws NOT_FOUND for a stack or service that does not exist, is in no release, and has left no log. */
export async function stackLogTarget(
  session: Session,
  stack: string,
  names: readonly string[],
): Promise<LogTarget> {
  const target = { kind: "stacks", id: stack } as const;
  const releases = await listReleases(session, stack).catch(() => []);
  const known = new Set([
    ...(await listStackServices(session, stack)).map(({ Spec }) => Spec.Name),
    ...releases.flatMap(({ Services }) => Services.map(({ Name }) => Name)),
  ]);
  const isKnown = (name: string) => known.has(name) || known.has(serviceNameOf(stack, name));
  if (known.size === 0 || !names.every(isKnown)) {
    // Find removed services by the logs that they have left.
    for await (const lines of mergedLines(session, target, { tail: "1" }))
      for (const { Service } of lines) known.add(Service);
  }
  return { ...target, query: { service: namesInStack(stack, names, [...known]) } };
}
