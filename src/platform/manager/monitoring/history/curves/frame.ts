import { deflateRawSync, inflateRawSync } from "node:zlib";
import { measureNames, type SubjectKind } from "../../../../../api/syntax/measures.ts";
import type { Reading, Subject } from "../../metrics/reading.ts";

// A frame is the row that has the figures of all subjects for one reading or step:
//   the format u8, the length of the head u32, the head as deflated JSON, and for each subject of the head:
//   its weight u16, one bit for each measure of the head u32, and for each set bit a mean f32 and perhaps a peak f32.

const formats = { means: 1, meansAndPeaks: 2 };
const headStart = 5;
const entryBytes = 6;
const headBytesMax = 16e6;

/** Of more subjects, a frame keeps the nodes and then those that were measured most often. */
export const subjectsMax = 4_000;
/** A subject's lists of services and of nodes end here. */
export const namesMax = 100;

type StoredSubject = [SubjectKind, string, string, readonly string[], readonly string[]];

export interface FrameEntry {
  readonly subject: Subject;
  /** The number of readings that it stands for. */
  readonly weight: number;
  readonly measures: readonly string[];
  /** One for each of the measures. */
  readonly means: readonly number[];
  readonly peaks?: readonly number[];
}

/** Takes the figures of one subject. */
export interface FigureSink {
  add(measure: string, step: number, mean: number, peak: number, weight: number): void;
}

export function entryOf({ subject, values }: Reading, weight: number): FrameEntry {
  return { subject, weight, measures: Object.keys(values), means: Object.values(values) };
}

export function encodeFrame(all: readonly FrameEntry[]): Buffer {
  const entries = all.length > subjectsMax ? mostImportant(all) : all;
  const hasPeaks = entries.some(({ peaks }) => peaks !== undefined);
  const subjects = entries.map(
    ({ subject: { kind, name, stack, services, nodes } }): StoredSubject => [
      kind,
      name,
      stack,
      services.slice(0, namesMax),
      nodes.slice(0, namesMax),
    ],
  );
  const head = deflateRawSync(JSON.stringify([measureNames, subjects]));
  const count = entries.reduce((sum, { means }) => sum + means.length, 0);
  const bodyBytes = entries.length * entryBytes + count * (hasPeaks ? 8 : 4);
  const frame = Buffer.alloc(headStart + head.length + bodyBytes);
  frame.writeUInt8(hasPeaks ? formats.meansAndPeaks : formats.means);
  frame.writeUInt32LE(head.length, 1);
  let at = headStart + head.copy(frame, headStart);
  for (const { weight, measures, means, peaks } of entries) {
    const bitsAt = frame.writeUInt16LE(Math.min(weight, 0xffff), at);
    let bits = 0;
    at += entryBytes;
    for (let index = 0; index < measureNames.length; index += 1) {
      const own = measures.indexOf(measureNames[index] ?? "");
      const mean = own < 0 ? undefined : means[own];
      if (mean === undefined || !Number.isFinite(Math.fround(mean))) continue;
      bits |= 1 << index;
      at = frame.writeFloatLE(mean, at);
      if (hasPeaks) at = frame.writeFloatLE(peaks?.[own] ?? mean, at);
    }
    frame.writeInt32LE(bits, bitsAt);
  }
  return frame.subarray(0, at);
}

/** Reads frames. Most have the head of the one before, which is then not decoded again. */
export class FrameReader {
  readonly #sinkOf: (subject: Subject) => FigureSink | undefined;
  #head = Buffer.alloc(0);
  #names: readonly string[] = [];
  #sinks: readonly (FigureSink | undefined)[] = [];

  /** `sinkOf` returns undefined for a subject that is not wanted. */
  constructor(sinkOf: (subject: Subject) => FigureSink | undefined) {
    this.#sinkOf = sinkOf;
  }

  /** Returns false for a frame that is damaged, or has the format of a later version. */
  read(frame: Buffer, step: number): boolean {
    if (frame[0] !== formats.means && frame[0] !== formats.meansAndPeaks) return false;
    try {
      const bodyStart = headStart + frame.readUInt32LE(1);
      this.#readHead(frame.subarray(headStart, bodyStart));
      const body = new DataView(
        frame.buffer,
        frame.byteOffset + bodyStart,
        frame.length - bodyStart,
      );
      this.#readBody(body, frame[0] === formats.means ? 0 : 4, step);
      return true;
    } catch {
      return false;
    }
  }

  #readHead(head: Buffer): void {
    if (head.equals(this.#head)) return;
    const text = inflateRawSync(head, { maxOutputLength: headBytesMax }).toString();
    const [names, subjects]: [string[], StoredSubject[]] = JSON.parse(text);
    this.#sinks = subjects.map(([kind, name, stack, services, nodes]) =>
      this.#sinkOf({ kind, name, stack, services, nodes }),
    );
    // The strings of the program compare faster than parsed ones.
    this.#names = names.map((name) => measureNames.find((known) => known === name) ?? name);
    this.#head = Buffer.from(head);
  }

  #readBody(body: DataView, peakOffset: number, step: number): void {
    let at = 0;
    for (const sink of this.#sinks) {
      const weight = body.getUint16(at, true);
      let bits = body.getInt32(at + 2, true);
      for (at += entryBytes; bits !== 0; bits &= bits - 1, at += 4 + peakOffset) {
        if (sink === undefined) continue;
        const name = this.#names[31 - Math.clz32(bits & -bits)] ?? "";
        sink.add(
          name,
          step,
          body.getFloat32(at, true),
          body.getFloat32(at + peakOffset, true),
          weight,
        );
      }
    }
  }
}

function mostImportant(entries: readonly FrameEntry[]): FrameEntry[] {
  const isNode = ({ subject }: FrameEntry): number => Number(subject.kind === "node");
  return [...entries]
    .sort((a, b) => isNode(b) - isNode(a) || b.weight - a.weight)
    .slice(0, subjectsMax);
}
