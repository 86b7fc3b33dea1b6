import type { ReleaseJson } from "../../api/wire/release.ts";
import type { OperationSession } from "../session.ts";

/** What an operation reports about its release, in this order. */
export type ReleaseEvent =
  /** The request is about to be sent. Not in a dry run. */
  | { readonly kind: "submitting"; readonly stack: string }
  /** The leader has answered. `release` is absent if nothing would change. */
  | { readonly kind: "submitted"; readonly release: ReleaseJson | undefined }
  /** The release changes something, which `changesText` describes. */
  | { readonly kind: "changes"; readonly release: ReleaseJson }
  /** The wait for the release begins. `note` is for a user who stops waiting. */
  | { readonly kind: "following"; readonly note: string }
  | { readonly kind: "ended"; readonly release: ReleaseJson };

export type ReleaseSession = OperationSession<ReleaseEvent>;
