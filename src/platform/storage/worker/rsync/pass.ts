import { existsSync } from "node:fs";
import { mkdir } from "node:fs/promises";
import { join } from "node:path";
import { PassThrough } from "node:stream";
import { type Clock, sleep } from "../../../../base/clock.ts";
import { ClusterError, failedPrecondition } from "../../../../base/errors.ts";
import { readBootId } from "../../../../base/kernel/boot-id.ts";
import { fileSystemOf } from "../manifest/attributes.ts";
import { checkFreeSpace, watchFreeSpace } from "./free-space.ts";
import { Jail } from "./jail.ts";
import { changesFile, inventoryScript, markScript, parseSize } from "./listing.ts";
import { progressOf, RsyncErrors } from "./messages.ts";
import { attributeFilters, receiverArguments, transportOf } from "./options.ts";
import { runScript } from "./run-script.ts";
import type { Sender, SendRequest } from "./sender.ts";
import type { Launch } from "./standby.ts";
import { writeTo } from "./write-to.ts";

const workCheckMs = 1_000;
/**
 * A pass fails when both sides are idle for this long. The last pass gets less, because the service is down meanwhile.
 */
const stallMs = { live: 120_000, last: 15_000 };

/** A sender and a receiver, for the listing and for rsync. */
export const jailsPerPass = 4;

export interface PassOptions {
  readonly from: Sender;
  /** The folder that becomes the copy. */
  readonly to: string;
  /** A folder outside `to` that carries listings from one pass to the next. If it is empty, all files are compared. */
  readonly workFolder: string;
  /** Whether programs may be writing to the source. Only a non-live pass produces an exact copy. */
  readonly isLive: boolean;
  /** Both numbers cover only the files that this pass copies or compares. */
  readonly onProgress?: (doneBytes: number, totalBytes: number) => void;
  /** Runs after the listing, and may copy files by other means. Returns more arguments for the receiving rsync. */
  readonly beforeRsync?: (() => Promise<readonly string[]>) | undefined;
  /** The free space to leave on the disk of `to`, if less than the usual reserve. */
  readonly reserveBytes?: number | undefined;
  /** Starts the pass's `jailsPerPass` jails. */
  readonly launch?: Launch | undefined;
  readonly signal: AbortSignal;
  readonly clock: Clock;
}

/**
 * Runs one rsync pass that makes `to` match the source, without fsync. Throws the signal's reason or a user-readable
 * ClusterError; RESOURCE_EXHAUSTED means that the disk is nearly full. Leaves no process behind.
 */
export async function runPass(options: PassOptions): Promise<void> {
  const { from, to, workFolder, isLive, onProgress } = options;
  for (const folder of [to, workFolder]) await mkdir(folder, { recursive: true, mode: 0o700 });
  const bootId = await readBootId();
  let totalBytes = 0;
  const compared = { largestBytes: 0, haveHoles: false };
  await runStep(options, {
    step: "list",
    script: markScript,
    args: [isLive ? "live" : "last", bootId],
    consumeLine: (line) => {
      const size = parseSize(line);
      if (size === undefined) return false;
      totalBytes += size.bytes;
      compared.largestBytes = Math.max(compared.largestBytes, size.bytes);
      compared.haveHoles ||= size.hasHoles;
      return true;
    },
  });
  onProgress?.(0, totalBytes);
  const filters = attributeFilters(await fileSystemOf(to));
  const moreArguments = [...filters, ...((await options.beforeRsync?.()) ?? [])];
  const changesFolder = existsSync(join(workFolder, changesFile)) ? workFolder : undefined;
  const transport = transportOf(from.isRemote, changesFolder);
  await runStep(options, {
    step: "rsync",
    changesFolder,
    // rsync's "remote shell" talks to the sender through fds 3 and 4. Its progress output goes to stderr.
    script: '/rsync "$@" 3<&0 4>&1 >&2',
    // Do not tune a live pass for the listed files, since others may change after the listing.
    args: [...moreArguments, ...receiverArguments(transport, isLive ? undefined : compared)],
    consumeLine: (line) => {
      const bytes = progressOf(line);
      if (bytes !== undefined) onProgress?.(Math.min(bytes, totalBytes), totalBytes);
      return bytes !== undefined;
    },
  });
  onProgress?.(totalBytes, totalBytes);
}

/**
 * Lists the destination, so that the next pass gives rsync only the entries that differ and takes little longer than
 * listing the source. That next pass must be non-live and local.
 */
export async function takeInventory({
  to,
  workFolder,
  signal,
}: Pick<PassOptions, "to" | "workFolder" | "signal">): Promise<void> {
  const script = { script: inventoryScript, args: [], signal };
  // If it fails, there is no inventory, and the pass compares everything.
  await runScript({ folder: to, access: "ro", workFolder, ...script }).catch(() =>
    signal.throwIfAborted(),
  );
}

/** The receiver's part of a step. */
interface Step extends Pick<SendRequest, "step" | "changesFolder"> {
  readonly script: string;
  readonly args: readonly string[];
  /** Called with each stderr line. Returns false if the line is not data, so that it is treated as a diagnostic. */
  readonly consumeLine: (line: string) => boolean;
}

async function runStep(
  options: PassOptions,
  { step, changesFolder, consumeLine, ...script }: Step,
): Promise<void> {
  const { from, to, workFolder, isLive, clock, reserveBytes, launch } = options;
  options.signal.throwIfAborted();
  await checkFreeSpace(to, reserveBytes);
  const stop = new AbortController();
  const signal = AbortSignal.any([options.signal, stop.signal]);
  const messages = new RsyncErrors();
  const onMessage = (line: string) => {
    if (!consumeLine(line)) messages.add(line);
  };
  const jail = new Jail({ folder: to, access: "rw", workFolder, ...script, launch, onMessage });
  if (signal.aborted) jail.kill();
  signal.addEventListener("abort", () => jail.kill());
  const lastActivity = { atMs: clock.monotonic() };
  const fail = (error: unknown) => stop.abort(error);
  watchFreeSpace(to, clock, signal, reserveBytes).catch(fail);
  watchForStall(options, jail, lastActivity, signal).catch(fail);
  const write = (data: Buffer) => {
    lastActivity.atMs = clock.monotonic();
    return writeTo(jail.input, data);
  };
  const receiverOutput = jail.output.pipe(new PassThrough());
  const sent = from
    .send({ step, isLive, changesFolder, input: receiverOutput, write, launch, signal })
    .then(
      () => void jail.input.end(),
      // On error, leave the input open, so that a truncated listing is not mistaken for a complete one.
      fail,
    );
  receiverOutput.once("close", () => jail.output.resume());
  try {
    const toleratesRaces = isLive && step === "rsync";
    const failure = messages.failure(await jail.ended, toleratesRaces);
    // The sender must succeed too: it confirms that nothing has written to its folder.
    if (failure === undefined) await sent;
    else await checkFreeSpace(to, reserveBytes);
    // Prefer the receiver's error: when it fails, the sender only sees a broken connection, but may fail first.
    if (options.signal.aborted || !messages.hasPermanentError) signal.throwIfAborted();
    if (failure !== undefined) throw failedPrecondition(failure);
    signal.throwIfAborted();
  } finally {
    stop.abort();
    receiverOutput.destroy();
    await sent;
  }
}

async function watchForStall(
  { isLive, clock }: PassOptions,
  jail: Jail,
  lastActivity: { atMs: number },
  signal: AbortSignal,
): Promise<never> {
  const limitMs = isLive ? stallMs.live : stallMs.last;
  for (;;) {
    await sleep(clock, workCheckMs, signal);
    if (await jail.hasMadeProgress()) lastActivity.atMs = clock.monotonic();
    if (clock.monotonic() - lastActivity.atMs > limitMs) {
      throw new ClusterError("DEADLINE_EXCEEDED", `the copy stood still for ${limitMs / 1000} s`);
    }
  }
}
