import { utcTimeText } from "../../../../base/utc-time.ts";
import type { Volume } from "../../../../gen/skep/Volume.ts";
import { agreedNowMs } from "../../../../model/agreed-time.ts";
import { timestampMs } from "../../../../model/time.ts";
import { hostnameOf } from "../../../../model/volumes/copies.ts";
import {
  isHostAnswering,
  unreachableAdvice,
  unreachableText,
} from "../../../../model/volumes/volume-notes.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { restoreOutlookOf } from "./outlook.ts";

/** A longer error is cut off, to leave room for the rest of the message. */
const reasonLengthMax = 400;

export interface OutlookDescription {
  /** Who will restore the volume. "retrying" means that Skep will, but an attempt has failed. */
  readonly stage: "automatic" | "retrying" | "manual" | "host-answers";
  /** One or more clauses, in which "it" is the volume. */
  readonly text: string;
  /** The time of the restore is not known yet. */
  readonly isIncomplete?: boolean;
}

/** Tells a user what the volume's policy will do about the loss of its host. Undefined if no policy applies now. */
export function describeOutlook(view: StoreView, volume: Volume): OutlookDescription | undefined {
  const outlook = restoreOutlookOf(view, volume);
  if (outlook.kind === "none") return undefined;
  const attempts = volume.outage?.triedNodeIds.length ?? 0;
  // An attempt that was dropped leaves no failure.
  const hasFailed = volume.failure !== null && attempts > (outlook.kind === "restoring" ? 1 : 0);
  const error = volume.failure ? ` (${volume.failure.reason.slice(0, reasonLengthMax)})` : "";
  const failure = hasFailed ? `an automatic restore has failed${error}; ` : "";
  if (outlook.kind === "blocked") {
    const reason = outlook.reason.slice(0, reasonLengthMax);
    const text = `Skep will not restore it, because ${reason}; ${unreachableAdvice(view, volume)}`;
    return { stage: isHostAnswering(view, volume) ? "host-answers" : "manual", text };
  }
  const stage = hasFailed ? "retrying" : "automatic";
  const place = outlook.target ? ` on node ${hostnameOf(outlook.target)}` : "";
  if (outlook.kind === "restoring")
    return { stage, text: `${failure}Skep is restoring it${place}` };
  const plan = `${failure}Skep will ${hasFailed ? "try again" : "restore it"}${place}`;
  if (outlook.dueAtMs === undefined)
    return { stage, text: `${plan}, unless the host returns in time`, isIncomplete: true };
  // The time of the next attempt is recorded only after the next round of probes.
  if (attempts > 0 && outlook.dueAtMs <= timestampMs(volume.failure?.at))
    return { stage, text: plan };
  const time = utcTimeText(agreedNowMs(view, outlook.dueAtMs));
  return { stage, text: `${plan} at about ${time}, unless the host returns first` };
}

/** The note of a volume whose host is lost, if a policy covers it and no transfer has begun. */
export function pendingRestoreNote(view: StoreView, volume: Volume): string | undefined {
  const outlook = volume.transfer === null ? describeOutlook(view, volume) : undefined;
  return outlook && `${unreachableText(view, volume)}; ${outlook.text}`;
}
