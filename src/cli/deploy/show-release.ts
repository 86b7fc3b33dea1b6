import type { ReleaseEvent, ReleaseSession } from "../../operations/releases/events.ts";
import { changesText } from "../../operations/releases/release-texts.ts";
import { changesOfRelease } from "../../project/plan/object-changes.ts";
import { changesExitCode } from "../exit-code.ts";
import { redactDiff } from "../output/redact-values.ts";
import { showingEvents } from "../session.ts";
import type { DiffFlags, DiffSession } from "./diff-json.ts";

/** The session for an operation whose only events are those of a release. */
export function releaseSession(session: DiffSession, flags: DiffFlags): ReleaseSession {
  return showingEvents(session, (event: ReleaseEvent) => showReleaseEvent(session, flags, event));
}

export function showReleaseEvent(
  session: DiffSession,
  flags: DiffFlags,
  event: ReleaseEvent,
): void {
  switch (event.kind) {
    case "submitting":
      session.setUnfinished?.(
        `\`skep stack history ${event.stack}\` shows whether a release has begun`,
      );
      break;
    case "submitted":
      session.setUnfinished?.(undefined);
      session.printJson?.(event.release ? changesOfRelease(event.release) : []);
      break;
    case "changes":
      session.print(redactDiff(changesText(event.release, flags.showValues ?? false), flags));
      if (flags.dryRun) process.exitCode = changesExitCode;
      break;
    case "following":
      session.setUnfinished?.(event.note);
      break;
    case "ended":
      session.setUnfinished?.(
        event.release.Failure && `release ${event.release.Number} has failed`,
      );
  }
}
