import assert from "node:assert/strict";
import { errorMessage, isClusterError } from "../../../src/base/errors.ts";
import type { Random } from "../../../src/base/random.ts";
import { HttpError } from "../../../src/rest/http/http-error.ts";

/** A parser and valid inputs for it, from which wrong inputs are made. */
export interface FuzzTarget {
  readonly name: string;
  readonly samples: readonly Buffer[];
  /** Words with a meaning for the parser, which are inserted at random positions. */
  readonly words?: readonly string[];
  /** Parses the input. It may only throw errors that are meant for the input's author. */
  run(input: Buffer): void | Promise<void>;
}

/** Maximum CPU time for one input of at most 64 KiB. Parsers with linear time need far less. */
const runMaxMs = 2_000;
const inputMax = 64 * 1024;

/** Tests one wrong input. Throws an error with the input if the parser crashes or takes too long. */
export async function fuzzOnce(target: FuzzTarget, random: Random): Promise<void> {
  const input = mutated(target, random);
  const began = process.cpuUsage();
  try {
    await target.run(input);
  } catch (error) {
    assert.ok(isRefusal(error), described(target, input, error));
  }
  const { user, system } = process.cpuUsage(began);
  const tookMs = (user + system) / 1_000;
  assert.ok(tookMs < runMaxMs, described(target, input, `took ${tookMs} ms`));
}

function isRefusal(error: unknown): boolean {
  if (error instanceof HttpError) return error.status < 500 || error.status === 501;
  return isClusterError(
    error,
    "INVALID_ARGUMENT",
    "FAILED_PRECONDITION",
    "DATA_LOSS",
    "NOT_FOUND",
    "RESOURCE_EXHAUSTED",
    "UNIMPLEMENTED",
  );
}

function described({ name }: FuzzTarget, input: Buffer, problem: unknown): string {
  const stack = problem instanceof Error ? (problem.stack ?? "") : "";
  return `${name}: ${errorMessage(problem)}\ninput in base64: ${input.toString("base64")}\n${stack}`;
}

function mutated({ samples, words = [] }: FuzzTarget, random: Random): Buffer {
  const below = (max: number): number => Math.floor(random.float() * max);
  let bytes = samples[below(samples.length)] ?? Buffer.alloc(0);
  for (let change = below(6); change >= 0; change -= 1) {
    const at = below(bytes.length + 1);
    const end = Math.min(bytes.length, at + 1 + below(16));
    const other = samples[below(samples.length)] ?? bytes;
    const word = Buffer.from(words[below(words.length)] ?? "");
    // A few inputs are long, to find parsers whose time grows faster than the length.
    const times = below(20) === 0 ? 1 + below(8_192) : 1 + below(3);
    const part = below(2) === 0 && word.length > 0 ? word : bytes.subarray(at, end);
    const parts: readonly (() => readonly Uint8Array[])[] = [
      () => [bytes.subarray(0, at), random.bytes(1 + below(4)), bytes.subarray(end)],
      () => [bytes.subarray(0, at), bytes.subarray(end)],
      () => [bytes.subarray(0, at), ...Array<Uint8Array>(times).fill(part), bytes.subarray(at)],
      () => [bytes.subarray(0, at), other.subarray(below(other.length + 1))],
      () => [bytes.subarray(0, at)],
    ];
    bytes = Buffer.concat(parts[below(parts.length)]?.() ?? []).subarray(0, inputMax);
  }
  return bytes;
}
