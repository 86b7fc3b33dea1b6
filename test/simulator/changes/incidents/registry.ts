import { must } from "../../../../src/base/assert.ts";

/**
 * How an image behaves. "crashes" happens within the monitor period, and "crashes late" after it. "new format" converts
 * its data, on which older images then exit. "bad migration" serves well, but its migration fails.
 * "fails once" has a new format too, and exits at its first start.
 */
export type Version =
  | "good"
  | "new format"
  | "fails once"
  | "bad migration"
  | "rejected"
  | "never healthy"
  | "exits"
  | "crashes"
  | "crashes late";

export interface Image {
  /** It rises with each push. */
  readonly number: number;
  readonly digest: string;
  readonly version: Version;
  /** The newest data format that it can read. */
  readonly format: number;
}

/** Images by their tags and digests. */
export class Registry {
  readonly #images = new Map<string, Image>();
  readonly #formats = new Map<string, number>();
  #pushes = 0;

  /** Returns the image's tag, which is a new one unless `moved` is given. */
  push(repository: string, version: Version, moved?: string): string {
    this.#pushes += 1;
    const number = this.#pushes;
    const tag = moved ?? `${repository}:${number}`;
    const format =
      (this.#formats.get(repository) ?? 0) +
      (["new format", "fails once"].includes(version) ? 1 : 0);
    const digest = `sha256:${String(number).padStart(4, "0").repeat(16)}`;
    const image = { number, digest, version, format };
    this.#formats.set(repository, format);
    this.#images.set(tag, image).set(digest, image);
    return tag;
  }

  find(reference: string): Image {
    return must(this.#images.get(reference.replace(/.*[@/]/, "")), `the image ${reference}`);
  }
}

export function describeImage({ number, version }: Image): string {
  return `v${number} (${version})`;
}
