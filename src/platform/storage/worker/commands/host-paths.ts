import { posix } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { shareLocationOf } from "../../../../api/syntax/storage-path.ts";
import { CoalescedRun } from "../../../../base/async/coalesced-run.ts";
import { forEachLimited } from "../../../../base/async/for-each-limited.ts";
import type { Clock } from "../../../../base/clock.ts";
import { tryCommand } from "../../../../base/command.ts";
import { type MountEntry, mountOf, readMountTable } from "../../../../base/kernel/mount-table.ts";
import type { PathAnswer } from "../../../../gen/skep/PathAnswer.ts";
import type { PathAnswers } from "../../../../gen/skep/PathAnswers.ts";
import type { PathQuestion } from "../../../../gen/skep/PathQuestion.ts";
import { hasDockerPathSubstitute } from "../../../../worker/volumes/bind-source.ts";
import { isShare, type PathDisks } from "../../../../worker/volumes/path-disks.ts";

const inspectEveryMs = 30_000;
const concurrencyMax = 8;
/** A resolved location may exceed its path by this many characters. This bounds the size of the node description. */
const locationGrowthMax = 128;
/** If inspecting a path times out, its previous result is retained. */
const timeoutMs = 4_000;
const exitCodes = { missing: 10, special: 11, empty: 12, onlyHidden: 13 };
/** Prints the real path, and classifies it by exit code. Runs in a subprocess, since a dead NFS mount would hang. */
const script = `
[ -e "$0" ] || exit ${exitCodes.missing}
[ -d "$0" ] || [ -f "$0" ] || exit ${exitCodes.special}
realpath -- "$0" || exit
has() { [ -n "$(find -H "$0" -mindepth 1 -maxdepth 1 ! -name lost+found "$@" -print -quit 2>&1)" ]; }
if [ -f "$0" ] || has ! -name '.*'; then exit 0; fi
if has; then exit ${exitCodes.onlyHidden}; fi
exit ${exitCodes.empty}`;

/** Inspects the bind mount sources that the leader asks about, and reports what this host has at each path. */
export class HostPaths {
  readonly #clock: Clock;
  readonly #disks: PathDisks;
  readonly #onResults: () => void;
  readonly #inspections = new CoalescedRun(() => this.#inspectAll());
  #request: PathQuestion = { paths: [], round: "" };
  #results: PathAnswers = { answers: [], round: "" };
  #dueAtMs = Number.POSITIVE_INFINITY;

  constructor(clock: Clock, disks: PathDisks, onResults: () => void) {
    this.#disks = disks;
    this.#clock = clock;
    this.#onResults = onResults;
  }

  get results(): PathAnswers {
    return this.#results;
  }

  /** Inspects immediately if the paths have changed, or if the leader asks for a fresh result with a new `round`. */
  follow(received: PathQuestion | null | undefined): void {
    const request = { paths: received?.paths ?? [], round: received?.round || this.#request.round };
    if (isDeepStrictEqual(request, this.#request)) return;
    this.#request = request;
    this.#dueAtMs = 0;
    this.inspectIfDue();
  }

  inspectIfDue(): void {
    if (this.#clock.monotonic() < this.#dueAtMs) return;
    this.#dueAtMs = this.#clock.monotonic() + inspectEveryMs;
    // If the mount table cannot be read, the previous results stand until the next inspection.
    this.#inspections.request().catch(() => {});
  }

  async #inspectAll(): Promise<void> {
    const { paths, round } = this.#request;
    const mounts = paths.length === 0 ? [] : await readMountTable();
    const known = new Map(this.#results.answers.map((result) => [result.path, result]));
    await forEachLimited(paths, concurrencyMax, async (path) => {
      // An unmounted local disk counts as local, so tasks wait here. An unmounted share may be available elsewhere.
      const missing = await this.#disks.missingFor(path);
      const kind = missing?.isShared ? "PATH_MISSING" : "PATH_LOCAL";
      const result: PathAnswer | undefined = missing
        ? { path, kind }
        : await inspectHostPath(path, mounts);
      if (result !== undefined) known.set(path, result);
    });
    const answers = [...known.values()].filter(({ path }) => paths.includes(path));
    this.#results = { answers, round };
    this.#onResults();
  }
}

/** Classifies a host path. Returns undefined if that is not possible right now. */
export async function inspectHostPath(
  path: string,
  mounts: readonly MountEntry[],
): Promise<PathAnswer | undefined> {
  if (hasDockerPathSubstitute(path)) return { path, kind: "PATH_SYSTEM" };
  const result = await tryCommand("sh", ["-c", script, path], { timeoutMs }).catch(() => undefined);
  if (result?.exitCode === exitCodes.missing) return { path, kind: "PATH_MISSING" };
  if (result?.exitCode === exitCodes.special) return { path, kind: "PATH_SYSTEM" };
  const isEmpty = result?.exitCode === exitCodes.empty;
  const hasOnlyHiddenFiles = result?.exitCode === exitCodes.onlyHidden;
  const hasPrintedPath = isEmpty || hasOnlyHiddenFiles || result?.exitCode === 0;
  const realPath = hasPrintedPath ? result.stdout.slice(0, -1) : undefined; // Without the newline.
  const mount = mountOf(mounts, realPath ?? path);
  if (mount && isShare(mount))
    return {
      path,
      kind: "PATH_SHARED",
      ...locationField(path, locationInShare(realPath ?? path, mount)),
    };
  if (realPath === undefined) return undefined;
  // Paths that every host provides for itself. /run/media is excluded, since disks are mounted there.
  const isSystem =
    /^\/(dev|proc|sys|run(?!\/media\/)|usr\/share\/zoneinfo|etc\/(localtime|timezone))(\/|$)/.test(
      realPath,
    );
  const kind = isSystem ? "PATH_SYSTEM" : "PATH_LOCAL";
  return {
    path,
    kind,
    ...(isEmpty && { isEmpty }),
    ...(hasOnlyHiddenFiles && { hasOnlyHiddenFiles }),
    ...locationField(path, realPath),
  };
}

function locationInShare(realPath: string, { source, mountPoint }: MountEntry): string {
  const share = shareLocationOf(source);
  return share === undefined ? realPath : posix.join(share, posix.relative(mountPoint, realPath));
}

function locationField(path: string, location: string): Pick<PathAnswer, "location"> {
  return location === path || location.length > path.length + locationGrowthMax ? {} : { location };
}
