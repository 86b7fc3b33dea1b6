import type { ServiceEvent, ServiceSession } from "../../operations/services/service-event.ts";
import { hostnamesOf } from "../../operations/wait/unconfirmed-stops.ts";
import type { WaitEnd } from "../../operations/wait/wait.ts";
import { redactDiff, type ValueFlags } from "../output/redact-values.ts";
import { type Session, showingEvents } from "../session.ts";

/** The session that prints the events of a change of services. */
export function showingServices(session: Session, flags: ValueFlags = {}): ServiceSession {
  return showingEvents<ServiceEvent>(session, (event) => {
    const { name } = event;
    switch (event.kind) {
      case "service-written":
        return session.print(name);
      case "service-scaled":
        return session.print(`${name} scaled to ${event.replicas}`);
      case "service-restarting":
        return session.setUnfinished?.(`no service after ${name} was restarted`);
      case "service-awaited":
        for (const line of endLines(event)) session.print(line);
        return;
      case "revision-restored": {
        const { target, diff } = event;
        const heading = target.IsCurrent
          ? `Undoing the last scaling of ${name}, which stays at revision ${target.Number}:`
          : `Rolling back ${name} to revision ${target.Number} (${target.Outcome}):`;
        return session.note?.(`${heading}\n${redactDiff(diff.replace(/^/gm, "  "), flags)}`);
      }
    }
  });
}

function endLines(event: WaitEnd): string[] {
  const { name } = event;
  switch (event.end) {
    case "continues":
      return [
        `\nOperation continuing in background.\nUse \`skep service ps ${name}\` to check progress.`,
      ];
    case "stopped":
      return [`Service ${name} is stopped`];
    default: {
      const { end, caveat, stops } = event;
      const isJob = end === "job-complete";
      if (caveat)
        return [
          `${isJob ? "The job's run has ended" : `Service ${name} is updated`}, but ${caveat}`,
        ];
      return [
        ...(stops.length > 0 ? [`Old tasks have yet to stop on ${hostnamesOf(stops)}`] : []),
        isJob ? "job complete" : `Service ${name} converged`,
      ];
    }
  }
}
