import type { BlockerJson } from "../../../api/wire/service.ts";
import type { Blocker } from "../../../gen/skep/Blocker.ts";

/** The `Blocker` field. It is omitted if the leader is too old to report blockers, and null if there is none. */
export function blockerField(blocker: Blocker | null | undefined): {
  Blocker?: BlockerJson | null;
} {
  if (!blocker) return {};
  const { kind, cause, remedy, stalledMs } = blocker;
  if (kind === "") return { Blocker: null };
  const Kind = kind as BlockerJson["Kind"];
  return { Blocker: { Kind, Cause: cause, Remedy: remedy, StalledMs: stalledMs } };
}
