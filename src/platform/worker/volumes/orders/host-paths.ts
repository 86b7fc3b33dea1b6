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
import { hasStandIn } from "../../../../worker/volumes/bind-source.ts";
import { isShare, type PathDisks } from "../../../../worker/volumes/path-disks.ts";

const lookEveryMs = 30_000;
const looksMax = 8;
/** A location may be this much longer than its path, which bounds the size of the node's description. */
const locationGrowthMax = 128;
/** A path that does not answer in this time keeps its last answer. */
const timeoutMs = 4_000;
const exitCodes = { missing: 10, special: 11, empty: 12, onlyHidden: 13 };
/** Prints the real path. It runs in another process, because a file server that is gone would block the daemon. */
const script = `
[ -e "$0" ] || exit ${exitCodes.missing}
[ -d "$0" ] || [ -f "$0" ] || exit ${exitCodes.special}
realpath -- "$0" || exit
has() { [ -n "$(find -H "$0" -mindepth 1 -maxdepth 1 ! -name lost+found "$@" -print -quit 2>&1)" ]; }
if [ -f "$0" ] || has ! -name '.*'; then exit 0; fi
if has; then exit ${exitCodes.onlyHidden}; fi
exit ${exitCodes.empty}`;

/** Answers the leader's question for the sources of bind mounts. */
export class HostPaths {
  readonly #clock: Clock;
  readonly #disks: PathDisks;
  readonly #onAnswer: () => void;
  readonly #looks = new CoalescedRun(() => this.#look());
  #question: PathQuestion = { paths: [], round: "" };
  #answers: PathAnswers = { answers: [], round: "" };
  #dueAtMs = Number.POSITIVE_INFINITY;

  constructor(clock: Clock, disks: PathDisks, onAnswer: () => void) {
    this.#disks = disks;
    this.#clock = clock;
    this.#onAnswer = onAnswer;
  }

  get answers(): PathAnswers {
    return this.#answers;
  }

  follow(given: PathQuestion | null | undefined): void {
    const question = { paths: given?.paths ?? [], round: given?.round || this.#question.round };
    if (isDeepStrictEqual(question, this.#question)) return;
    this.#question = question;
    this.#dueAtMs = 0;
    this.lookIfDue();
  }

  lookIfDue(): void {
    if (this.#clock.monotonic() < this.#dueAtMs) return;
    this.#dueAtMs = this.#clock.monotonic() + lookEveryMs;
    // Without the table of mounts, the last answers stay until the next look.
    this.#looks.request().catch(() => {});
  }

  async #look(): Promise<void> {
    const { paths, round } = this.#question;
    const mounts = paths.length === 0 ? [] : await readMountTable();
    const known = new Map(this.#answers.answers.map((answer) => [answer.path, answer]));
    await forEachLimited(paths, looksMax, async (path) => {
      // A task waits here for a disk of this node, but finds a share on another node too.
      const missing = await this.#disks.missingFor(path);
      const kind = missing?.isShared ? "PATH_MISSING" : "PATH_LOCAL";
      const answer: PathAnswer | undefined = missing ? { path, kind } : await lookAt(path, mounts);
      if (answer !== undefined) known.set(path, answer);
    });
    const answers = [...known.values()].filter(({ path }) => paths.includes(path));
    this.#answers = { answers, round };
    this.#onAnswer();
  }
}

/** What lies at the path; undefined if that cannot be told now. */
export async function lookAt(
  path: string,
  mounts: readonly MountEntry[],
): Promise<PathAnswer | undefined> {
  if (hasStandIn(path)) return { path, kind: "PATH_SYSTEM" };
  const result = await tryCommand("sh", ["-c", script, path], { timeoutMs }).catch(() => undefined);
  if (result?.exitCode === exitCodes.missing) return { path, kind: "PATH_MISSING" };
  if (result?.exitCode === exitCodes.special) return { path, kind: "PATH_SYSTEM" };
  const isEmpty = result?.exitCode === exitCodes.empty;
  const hasOnlyHiddenFiles = result?.exitCode === exitCodes.onlyHidden;
  const real =
    isEmpty || hasOnlyHiddenFiles || result?.exitCode === 0
      ? result.stdout.slice(0, -1)
      : undefined;
  const mount = mountOf(mounts, real ?? path);
  if (mount && isShare(mount))
    return {
      path,
      kind: "PATH_SHARED",
      ...locationField(path, locationInShare(real ?? path, mount)),
    };
  if (real === undefined) return undefined;
  const isSystem =
    /^\/(dev|proc|sys|run(?!\/media\/)|usr\/share\/zoneinfo|etc\/(localtime|timezone))(\/|$)/.test(
      real,
    );
  const kind = isSystem ? "PATH_SYSTEM" : "PATH_LOCAL";
  return {
    path,
    kind,
    ...(isEmpty && { isEmpty }),
    ...(hasOnlyHiddenFiles && { hasOnlyHiddenFiles }),
    ...locationField(path, real),
  };
}

function locationInShare(realPath: string, { source, mountPoint }: MountEntry): string {
  const share = shareLocationOf(source);
  return share === undefined ? realPath : posix.join(share, posix.relative(mountPoint, realPath));
}

function locationField(path: string, location: string): Pick<PathAnswer, "location"> {
  return location === path || location.length > path.length + locationGrowthMax ? {} : { location };
}
