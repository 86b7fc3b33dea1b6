import type { Problem } from "../../../../gen/skep/Problem.ts";
import { haveElectionsStabilized } from "../../../../manager/membership/election-recorder.ts";
import { hostnameOf } from "../../../../model/volumes/copies.ts";
import {
  type DelayCause,
  delayCauses,
  lostTermsMax,
} from "../../../../raft/transport/delay-report.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { problemOf, swarmSubject } from "./problem.ts";

const wording: Readonly<Record<DelayCause, { readonly fault: string; readonly remedy: string }>> = {
  starved: {
    fault: "skepd was starved of CPU or paused on",
    remedy: 'add CPU or memory there, or move work away; "skep top nodes" shows the load',
  },
  disk: {
    fault: "the disk was slow on",
    remedy: "put the data root on a faster disk, or move tasks that write much to other nodes",
  },
  link: {
    fault: "the link to the other managers was lost or slow on",
    remedy: 'check the network between the managers for loss and delay, as with "ping"',
  },
};

/** Reports frequent elections that replace a live leader. Lists the most common cause first, and gives its remedy. */
export function electionProblems(view: StoreView, nowMs: number): Problem[] {
  const elections = view.cluster()?.frequentElections?.elections ?? [];
  if (haveElectionsStabilized(elections, nowMs)) return [];
  const causes = delayCauses
    .map((cause) => ({
      ...wording[cause],
      cases: elections.filter((election) => election.cause === cause),
    }))
    .filter(({ cases }) => cases.length > 0)
    .sort((a, b) => b.cases.length - a.cases.length);
  const faults = causes.map(({ fault, cases }) => {
    const nodes = cases.map(({ nodeId }) => view.get("node", nodeId));
    const names = new Set(nodes.map((node) => (node ? hostnameOf(node) : "a former manager")));
    const seconds = Math.round(Math.max(...cases.map(({ delayMs }) => delayMs)) / 1000);
    return `${fault} ${[...names].join(", ")}${seconds > 0 ? ` for up to ${seconds} s` : ""}`;
  });
  // Only the last `lostTermsMax` elections are stored.
  const count = `${elections.length >= lostTermsMax ? "at least " : ""}${elections.length}`;
  const details = faults.concat(causes[0]?.remedy ?? []).join("; ");
  const text = `${count} recent elections have replaced a leader that was running: ${details}`;
  return [problemOf(swarmSubject, "elections", text)];
}
