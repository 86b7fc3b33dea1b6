import type { BlockerJson } from "../../../api/wire/service.ts";
import type { Blocker } from "../../../gen/skep/Blocker.ts";

/** The `Blocker` field. It is null for a service that nothing blocks, and omitted for such a step of a release. */
export function blockerField(blocker: Blocker | null | undefined): {
  Blocker?: BlockerJson | null;
} {
  if (!blocker) return {};
  const { kind, cause, remedy, stalledMs } = blocker;
  if (kind === "") return { Blocker: null };
  const Kind = kind as BlockerJson["Kind"];
  return { Blocker: { Kind, Cause: cause, Remedy: remedy, StalledMs: stalledMs } };
}
