import { deflateRawSync, inflateRawSync } from "node:zlib";
import { metricNames, type SubjectKind } from "../../../../../api/syntax/metric-definitions.ts";
import type { Reading, Subject } from "../../metrics/reading.ts";

// A frame is one row that holds the metrics of all subjects (nodes, services, volumes, routes) for one time step.
// Layout: format u8, header length u32, header (deflated JSON of the metric names and the subjects).
// Then per subject: weight u16, bitmask of present metrics u32, and per set bit a mean f32 and optionally a peak f32.

const formats = { means: 1, meansAndPeaks: 2 };
const headerStart = 5;
/** The size of a subject's weight and bitmask. */
const entryBytes = 6;
const floatBytes = 4;
const headerBytesMax = 16e6;

/** Above this limit, a frame retains the nodes first, and then the subjects with the most readings. */
export const subjectsMax = 4_000;
/** The maximum length of a subject's service and node lists. */
export const namesMax = 100;

type StoredSubject = [SubjectKind, string, string, readonly string[], readonly string[]];

export interface FrameEntry {
  readonly subject: Subject;
  /** The number of readings aggregated in this entry. */
  readonly weight: number;
  readonly measures: readonly string[];
  /** Parallel to `measures`, the metric names. */
  readonly means: readonly number[];
  readonly peaks?: readonly number[];
}

/** Receives the metric values of one subject. */
export interface MetricSink {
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
  const header = deflateRawSync(JSON.stringify([metricNames, subjects]));
  const count = entries.reduce((sum, { means }) => sum + means.length, 0);
  const bodyBytes = entries.length * entryBytes + count * floatBytes * (hasPeaks ? 2 : 1);
  const frame = Buffer.alloc(headerStart + header.length + bodyBytes);
  frame.writeUInt8(hasPeaks ? formats.meansAndPeaks : formats.means);
  frame.writeUInt32LE(header.length, 1);
  let offset = headerStart + header.copy(frame, headerStart);
  for (const { weight, measures, means, peaks } of entries) {
    const bitmaskOffset = frame.writeUInt16LE(Math.min(weight, 0xffff), offset);
    let bits = 0;
    offset += entryBytes;
    for (let index = 0; index < metricNames.length; index += 1) {
      const entryIndex = measures.indexOf(metricNames[index] ?? "");
      const mean = entryIndex < 0 ? undefined : means[entryIndex];
      if (mean === undefined || !Number.isFinite(Math.fround(mean))) continue;
      bits |= 1 << index;
      offset = frame.writeFloatLE(mean, offset);
      if (hasPeaks) offset = frame.writeFloatLE(peaks?.[entryIndex] ?? mean, offset);
    }
    frame.writeInt32LE(bits, bitmaskOffset);
  }
  return frame.subarray(0, offset);
}

/** Decodes frames. Consecutive frames usually have the same header, so the last one is cached. */
export class FrameReader {
  readonly #sinkOf: (subject: Subject) => MetricSink | undefined;
  #header = Buffer.alloc(0);
  #names: readonly string[] = [];
  #sinks: readonly (MetricSink | undefined)[] = [];

  /** `sinkOf` returns undefined for a subject that is not wanted. */
  constructor(sinkOf: (subject: Subject) => MetricSink | undefined) {
    this.#sinkOf = sinkOf;
  }

  /** Returns false for a frame that is damaged, or has the format of a later version. */
  read(frame: Buffer, step: number): boolean {
    if (frame[0] !== formats.means && frame[0] !== formats.meansAndPeaks) return false;
    try {
      const bodyStart = headerStart + frame.readUInt32LE(1);
      this.#readHeader(frame.subarray(headerStart, bodyStart));
      const body = new DataView(
        frame.buffer,
        frame.byteOffset + bodyStart,
        frame.length - bodyStart,
      );
      // Without stored peaks, an offset of 0 makes each mean double as its peak.
      const peakOffset = frame[0] === formats.means ? 0 : floatBytes;
      this.#readBody(body, peakOffset, step);
      return true;
    } catch {
      return false;
    }
  }

  #readHeader(header: Buffer): void {
    if (header.equals(this.#header)) return;
    const text = inflateRawSync(header, { maxOutputLength: headerBytesMax }).toString();
    const [names, subjects]: [string[], StoredSubject[]] = JSON.parse(text);
    this.#sinks = subjects.map(([kind, name, stack, services, nodes]) =>
      this.#sinkOf({ kind, name, stack, services, nodes }),
    );
    // Use the interned string constants, which compare faster than parsed strings.
    this.#names = names.map((name) => metricNames.find((known) => known === name) ?? name);
    this.#header = Buffer.from(header);
  }

  #readBody(body: DataView, peakOffset: number, step: number): void {
    let offset = 0;
    for (const sink of this.#sinks) {
      const weight = body.getUint16(offset, true);
      let bits = body.getInt32(offset + 2, true);
      offset += entryBytes;
      while (bits !== 0) {
        if (sink !== undefined) {
          const lowestSetBit = 31 - Math.clz32(bits & -bits);
          const mean = body.getFloat32(offset, true);
          const peak = body.getFloat32(offset + peakOffset, true);
          sink.add(this.#names[lowestSetBit] ?? "", step, mean, peak, weight);
        }
        bits &= bits - 1; // Clears the lowest set bit.
        offset += floatBytes + peakOffset;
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
