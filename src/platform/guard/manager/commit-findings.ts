import { findingName } from "../../../api/syntax/findings.ts";
import type { CreateReleaseRequest } from "../../../gen/skep/CreateReleaseRequest.ts";
import type { Release } from "../../../gen/skep/Release.ts";
import { releaseWithCommit } from "../../../model/releases.ts";
import type { Finding } from "./finding.ts";

type Request = Pick<CreateReleaseRequest, "stack" | "origin" | "checkoutFacts">;

/**
 * Reports a deploy that lacks work which runs. Only ancestry proves that its commit is older, so all else is a notice.
 * `releases` are the stack's, newest first.
 */
export function commitFindings(request: Request, releases: readonly Release[]): Finding[] {
  const { stack, origin, checkoutFacts } = request;
  const running = releaseWithCommit(releases);
  const head = hashOf(origin);
  if (running === undefined || head === "") return [];
  const [deployed, lineage] = [hashOf(running.origin), checkoutFacts?.lineage];
  const [ours, theirs] = [origin?.place?.checkout, running.origin?.place?.checkout];
  const isOwn = ours?.name === theirs?.name;
  const attribution = `which ${running.origin?.user} deployed as release ${running.number}`;
  const report = (kind: "commit" | "history", text: string): Finding[] => [
    {
      kind,
      name: findingName(kind, short(head)),
      stack,
      service: "",
      text: `this deploy ${text}`,
      advice: head === deployed ? "" : `${short(head)} does not contain that work, so pull first`,
    },
  ];
  if (head === deployed) {
    const wasDirty = running.origin?.gitCommit !== deployed;
    if (!lineage || !wasDirty || isOwn) return [];
    return report("history", `may undo uncommitted changes, ${attribution}`);
  }
  const containsDeployed = lineage === "ahead" || isAmong(ours?.ancestors ?? [], deployed);
  if (lineage === "behind" || isAmong(knownAncestors(running, releases), head))
    return report(
      "commit",
      // A later deploy that changed nothing has recorded its history in the same release.
      containsDeployed
        ? `undoes the newer commits whose deploy has left release ${running.number} as it is`
        : `undoes the newer commit ${short(deployed)}, ${attribution}`,
    );
  if (!lineage || containsDeployed) return [];
  // A missing earlier commit is expected in a shallow clone, and after amending one's own commit.
  const isDatedEarlier = (ours?.commitTime ?? 0) < (theirs?.commitTime ?? 0);
  if (!isDatedEarlier && (lineage === "unknown" || isOwn)) return [];
  return report("history", `may undo the commit ${short(deployed)}, ${attribution}`);
}

// A shallow clone records only the parents of its commit, so follow them through the earlier releases.
function knownAncestors(running: Release, releases: readonly Release[]): string[] {
  const ancestorsOf = ({ origin }: Release) => origin?.place?.checkout?.ancestors ?? [];
  const known = [...ancestorsOf(running)];
  for (const release of releases) {
    const [hash, ancestors] = [hashOf(release.origin), ancestorsOf(release)];
    // A list that has the release's own commit is that of a later commit, which may be on another branch.
    if (isAmong(known, hash) && !isAmong(ancestors, hash)) known.push(...ancestors);
  }
  return known;
}

// Drops the suffix "-dirty".
function hashOf(origin: Release["origin"]): string {
  return origin?.gitCommit.split("-")[0] ?? "";
}

function isAmong(abbreviated: readonly string[], hash: string): boolean {
  return abbreviated.some((prefix) => prefix !== "" && hash.startsWith(prefix));
}

function short(hash: string): string {
  return hash.slice(0, 8);
}
