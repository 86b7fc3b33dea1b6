/**
 * Reads typed fields from a parsed JSON or YAML file. Absent fields and null are empty, and the case of names does not
 * matter, as in Go. Throws an Error with the path of a field that has another type.
 */
export class DataReader {
  readonly #path: string;
  readonly #fields: ReadonlyMap<string, unknown>;

  /** `path` names this object in errors. */
  constructor(value: unknown, path: string) {
    if (typeof value !== "object" || value === null || Array.isArray(value)) {
      throw new Error(`${path} must be an object`);
    }
    this.#path = path;
    this.#fields = new Map(Object.entries(value).map(([key, one]) => [key.toLowerCase(), one]));
  }

  has(name: string): boolean {
    return this.#get(name) !== undefined;
  }

  text(name: string): string {
    return this.#textOf(name, this.#get(name) ?? "");
  }

  texts(name: string): string[] {
    return this.#list(name).map((item) => this.#textOf(name, item));
  }

  matching(name: string, pattern: RegExp, example: string): string {
    const text = this.text(name);
    if (pattern.test(text)) return text;
    throw this.#wrong(name, `a supported value such as ${example}, not ${JSON.stringify(text)}`);
  }

  count(name: string, max = Number.MAX_SAFE_INTEGER): number | undefined {
    const value = this.#get(name);
    return value === undefined ? undefined : this.#countOf(name, value, max);
  }

  counts(name: string, max: number): number[] {
    return this.#list(name).map((item) => this.#countOf(name, item, max));
  }

  object(name: string): DataReader {
    return new DataReader(this.#get(name) ?? {}, `${this.#path}.${name}`);
  }

  objects(name: string): DataReader[] {
    return this.#list(name).map((item, at) => new DataReader(item, `${this.#path}.${name}[${at}]`));
  }

  #get(name: string): unknown {
    return this.#fields.get(name.toLowerCase()) ?? undefined;
  }

  #list(name: string): unknown[] {
    const value = this.#get(name) ?? [];
    if (Array.isArray(value)) return value;
    throw this.#wrong(name, "a list");
  }

  #textOf(name: string, value: unknown): string {
    if (typeof value === "string") return value;
    throw this.#wrong(name, "text");
  }

  #countOf(name: string, value: unknown, max: number): number {
    if (Number.isInteger(value) && Number(value) >= 0 && Number(value) <= max) return Number(value);
    throw this.#wrong(name, `a whole number from 0 to ${max}`);
  }

  #wrong(name: string, wanted: string): Error {
    return new Error(`${this.#path}.${name} must be ${wanted}`);
  }
}
