import type { CreateReleaseRequest } from "../../../gen/skep/CreateReleaseRequest.ts";
import { releasesOf } from "../../../model/releases.ts";
import type { StoreView } from "../../../store/store-view.ts";
import { commitFindings } from "./commit-findings.ts";
import { droppedFileFindings } from "./dropped-files.ts";
import type { Finding } from "./finding.ts";
import { privateContentFindings } from "./private-contents.ts";

/** Compares the commit and the files of a deploy with those of the stack's releases. `view` is the state before it. */
export function sourceFindings(view: StoreView, request: CreateReleaseRequest): Finding[] {
  if (request.isRollback) return [];
  const releases = releasesOf(view, request.stack);
  // A preview follows its branch, also backwards.
  const isPreview = view.get("expiry", request.stack) !== undefined;
  return [
    ...(isPreview ? [] : commitFindings(request, releases)),
    ...droppedFileFindings(request, releases),
    ...privateContentFindings(view, request, releases),
  ];
}
