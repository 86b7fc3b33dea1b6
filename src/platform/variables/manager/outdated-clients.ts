import { hiddenValue } from "../../../api/syntax/diff-values.ts";
import { failedPrecondition } from "../../../base/errors.ts";
import { outdatedText } from "../../../base/version-skew.ts";
import type { CreateReleaseRequest } from "../../../gen/skep/CreateReleaseRequest.ts";
import type { Release } from "../../../gen/skep/Release.ts";
import { fileTables } from "../../../manager/common/file-references.ts";
import type { StoreView } from "../../../store/store-view.ts";

/**
 * Throws FAILED_PRECONDITION if the request loses inputs that every supported client keeps. A client that states no
 * version is then older than the previous release.
 */
export function checkClientKeptInputs(
  view: StoreView,
  request: CreateReleaseRequest,
  current: Release | undefined,
): void {
  if (!dropsSecretVersions(request, current) && !writesPlaceholder(view, request)) return;
  const user = request.origin?.user;
  const subject = user ? `the skep client of ${user}` : "this skep client";
  throw failedPrecondition(`nothing was changed: ${outdatedText(subject)}`);
}

// Without the versions of build secrets, a build may reuse the image that has a former secret.
function dropsSecretVersions(
  { origin, isRollback }: CreateReleaseRequest,
  current: Release | undefined,
): boolean {
  if (isRollback || !origin?.inputs || origin.inputs.builds) return false;
  return Object.keys(current?.origin?.inputs?.builds?.secretVersions ?? {}).length > 0;
}

// Whether the placeholder of a redacted variable has been filled into a secret or config.
function writesPlaceholder(view: StoreView, request: CreateReleaseRequest): boolean {
  const { basedOn, shell = {} } = request.origin?.inputs ?? {};
  if (!(basedOn || request.isRollback) || !Object.values(shell).includes(hiddenValue)) return false;
  return fileTables.some((table) =>
    request[`${table}s`].some(
      ({ annotations, data }) =>
        data.includes(hiddenValue) &&
        !view.byName(table, annotations?.name ?? "")?.spec?.data.includes(hiddenValue),
    ),
  );
}
