/** What Skep does with a field, key, parameter or flag that is set. */
export type Treatment = "applied" | "warned" | "refused";

/** One row of the table. If the value has parts of its own, the row holds for all of them. */
export interface Row {
  readonly treatment: Treatment;
  /** The reason or the way out. It ends the warning or the error, and stands in the reference. */
  readonly note: string;
  /** The only texts with which an applied field is accepted. */
  readonly only?: readonly string[];
  /** Values that get no warning or error, because they ask for what happens anyway. Their case does not matter. */
  readonly except?: readonly (string | number | boolean)[];
  /** Whether 0, false or an empty object mean something. Usually they do not, since clients send them for all fields. */
  readonly evenEmpty?: true;
  /** A field beside this one whose value clients repeat here. With it, this one gets no warning. */
  readonly repeats?: string;
  /** The keys of an applied map that have no effect, and get a warning that ends with `note`. */
  readonly idleKeys?: { readonly pattern: RegExp; readonly note: string };
  /**
   * Whether users with only `deploy=STACK` may set this field of a service: always, or as the text says, which
   * `rest/access/stack` then has to check. Without a value, the field needs `admin`.
   */
  readonly deployers?: true | string;
}

/** The fields of an object, of each item of a list, or of each value of a map whose keys the user chooses. */
export interface Table {
  readonly holder: "object" | "list" | "map";
  readonly fields: Fields;
  /** The API takes names in any case. */
  readonly namesByLowerCase: ReadonlyMap<string, string>;
}

export type Fields = Readonly<Record<string, Row | Table>>;

type Details = Omit<Row, "treatment" | "note">;

export function applied(note = "", details: Details = {}): Row {
  return { treatment: "applied", note, ...details };
}

/** A field that has no effect, which a warning says. */
export function warned(note: string, details: Details = {}): Row {
  return { treatment: "warned", note, ...details };
}

export function refused(note: string, details: Details = {}): Row {
  return { treatment: "refused", note, ...details };
}

/** The same row for each of the names, which blanks separate. */
export function each(names: string, row: Row): Fields {
  return Object.fromEntries(names.split(/\s+/).map((name) => [name, row]));
}

export function table(fields: Fields, holder: Table["holder"] = "object"): Table {
  const names = Object.keys(fields).map((name) => [name.toLowerCase(), name] as const);
  return { holder, fields, namesByLowerCase: new Map(names) };
}

export function isRow(field: Row | Table): field is Row {
  return "treatment" in field;
}

/** Pure: all rows by their paths, in which "[]" stands for each item of a list and "NAME" for each key of a map. */
export function rowsOf({ fields }: Table, prefix = ""): [path: string, row: Row][] {
  return Object.entries(fields).flatMap(([name, field]): [string, Row][] => {
    if (isRow(field)) return [[`${prefix}${name}`, field]];
    const items = { object: "", list: "[]", map: ".NAME" }[field.holder];
    return rowsOf(field, `${prefix}${name}${items}.`);
  });
}

/** Pure: what happens to a field that is set to `value`. */
export function treatmentOf({ treatment, only, except = [] }: Row, value: unknown): Treatment {
  if (typeof value === "string" && only?.includes(value) === false) return "refused";
  const plain = typeof value === "string" ? value.toLowerCase() : value;
  return except.some((harmless) => harmless === plain) ? "applied" : treatment;
}

/** Pure: the end of a warning or an error. */
export function noteSuffix({ note }: Row): string {
  return note === "" ? "" : `: ${note}`;
}
