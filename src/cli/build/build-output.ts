import type { BuildOutput } from "../../operations/deploy/build-images.ts";
import type { OperationSession } from "../../operations/session.ts";
import { type Session, showingEvents } from "../session.ts";

/** The session for an operation whose only events are the output of builds. */
export function showingBuilds(session: Session): OperationSession<BuildOutput> {
  return showingEvents(session, (event: BuildOutput) => printBuildOutput(session, event));
}

export function printBuildOutput(session: Session, { images, line }: BuildOutput): void {
  session.print(`${images.join(", ")} | ${line}`);
}
