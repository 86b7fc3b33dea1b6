import type { ServiceEvent, ServiceSession } from "../../operations/services/service-event.ts";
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
