import {
  config,
  network,
  secret,
  top,
  volume,
} from "../../src/cli/compose/schema/decode-objects.ts";
import { service } from "../../src/cli/compose/schema/decode-service.ts";
import type { Shape } from "../../src/cli/compose/schema/shape.ts";
import { code, literal, page, table } from "./markdown.ts";

/** A key below an object, such as "ports[].target". */
export interface Key {
  readonly path: string;
  readonly treatment: "read" | "ignored" | "refused";
  /** The value of a key that is read, or else the advice that users get. */
  readonly text: string;
}

const sections = [
  ["The file", top.shape],
  ["A service", service.shape],
  ["A network", network.shape],
  ["A volume", volume.shape],
  ["A secret", secret.shape],
  ["A config", config.shape],
] as const;

const introduction = `These are the keys that \`skep stack\` knows, in their long syntax. They mean what the Compose specification says, and
its short syntax works too. [stacks.md](../stacks.md#compose-files) has the differences, and describes variables.

\`[]\` stands for each item of a list, and \`NAME\` for a key of your choice. \`include\` in a file and \`extends\` in a service
are resolved before the keys are read. Other keys that begin with \`x-\` are skipped, and any further key is an error.`;

/** Pure: the page with all keys of compose files. */
export function composeReference(): string {
  return page([
    "# Keys of compose files",
    introduction,
    ...sections.flatMap(([title, shape]) => {
      const keys = keysOf(shape, "").sort((a, b) => (a.path < b.path ? -1 : 1));
      const rows = (wanted: Key["treatment"]): string[][] =>
        keys
          .filter(({ treatment }) => treatment === wanted)
          .map(({ path, text }) => [code(path), literal(text)]);
      return [
        `## ${title}`,
        table(["key", "value"], rows("read")),
        table(["ignored with a warning", "note"], rows("ignored")),
        table(["refused", "note"], rows("refused")),
      ];
    }),
  ]);
}

/** Pure: all keys at and below `path`, whose value has this shape. */
export function keysOf(shape: Shape, path: string): Key[] {
  if (typeof shape === "string") return [{ path, treatment: "read", text: shape }];
  if (shape.kind !== "record") {
    return keysOf(shape.item, shape.kind === "list" ? `${path}[]` : `${path}.NAME`);
  }
  const below = (key: string): string => (path === "" ? key : `${path}.${key}`);
  const unread = (treatment: "ignored" | "refused"): Key[] =>
    Object.entries(shape[treatment]).map(([key, text]) => ({ path: below(key), treatment, text }));
  return [
    ...Object.entries(shape.fields).flatMap(([key, field]) => keysOf(field.shape, below(key))),
    ...unread("ignored"),
    ...unread("refused"),
  ];
}
