import { composeKeys } from "../../src/api/fields/compose-keys.ts";
import { ignoredUpKeys, upKeys } from "../../src/api/fields/compose-up-keys.ts";
import { type Row, rowsOf, type Treatment } from "../../src/api/fields/field.ts";
import type { Shape } from "../../src/project/fields/shape.ts";
import {
  config,
  network,
  secret,
  topLevel,
  volume,
} from "../../src/project/schema/decode-objects.ts";
import { service } from "../../src/project/schema/decode-service.ts";
import { upService } from "../../src/project/semantics/decode-up.ts";
import { byPath, noteOf } from "./fields-reference.ts";
import { code, literal, page, table } from "./markdown.ts";

const sections = [
  ["The file", "", topLevel.shape],
  ["A service", "services.NAME.", service.shape],
  ["A network", "networks.NAME.", network.shape],
  ["A volume", "volumes.NAME.", volume.shape],
  ["A secret", "secrets.NAME.", secret.shape],
  ["A config", "configs.NAME.", config.shape],
] as const;

const introduction = `Most compose files work unchanged, and \`skep deploy --dry-run\` names each key of yours that does not.
\`skep deploy\` accepts more keys than \`skep stack deploy\`, such as limits and profiles: see [the last section](#a-service-in-skep-deploy).

The other sections list the keys that \`skep stack deploy\` accepts, in their long syntax. They mean what the Compose specification says, and
its short syntax works too. [stacks.md](stacks.md#compose-files) has the differences.

\`[]\` stands for each item of a list, and \`NAME\` for a key of your choice. A warning or a refusal of a key applies to
all keys below it. Unlisted keys that begin with \`x-\` but not with \`x-skep-\` are skipped, and any other unlisted key is
an error. [fields.md](fields.md) lists the fields of the API in the same way.`;

/** The page with all keys of compose files. */
export function composeReference(): string {
  const all = rowsOf(composeKeys).sort(byPath);
  return page([
    "# Keys of compose files",
    introduction,
    ...sections.flatMap(([title, prefix, shape]) => {
      const values = valuesOf(shape, "");
      const rows = (wanted: Treatment): [string, Row][] =>
        all.flatMap(([path, row]): [string, Row][] => {
          const isHere = prefix === "" ? !path.includes(".") : path.startsWith(prefix);
          return isHere && row.treatment === wanted ? [[path.slice(prefix.length), row]] : [];
        });
      const notes = (wanted: Treatment) =>
        rows(wanted).map(([path, row]) => [code(path), noteOf(row)]);
      const applied = rows("applied").map(([path, row]) => {
        const found = values.find(([key]) => withoutItems(key) === path);
        return [code(found?.[0] ?? path), literal(found?.[1] ?? ""), noteOf(row)];
      });
      return [
        `## ${title}`,
        table(["applied", "value", "note"], applied),
        table(["ignored with a warning", "note"], notes("warned")),
        table(["refused", "note"], notes("refused")),
      ];
    }),
    "## A service in `skep deploy`",
    "`skep deploy` interprets a file [as Docker Compose does](../guides/from-compose.md), whatever its `version` is. For these keys, this table overrides the tables above. `admin` is a [role](access.md#roles).",
    table(
      ["key", "value", "note"],
      rowsOf(upKeys)
        .sort(byPath)
        .map(([path, row]) => {
          const found = valuesOf(upService.shape, "").find(([key]) => withoutItems(key) === path);
          return [code(found?.[0] ?? path), literal(found?.[1] ?? row.treatment), noteOf(row)];
        }),
    ),
    `The following keys do not affect a container, and are ignored without a warning: ${ignoredUpKeys.map((key) => code(key)).join(", ")}.`,
  ]);
}

/** The keys that a decoder reads, such as "ports[].target" and "dns[]", each with the values that it accepts. */
export function valuesOf(shape: Shape, path: string): [path: string, value: string][] {
  if (typeof shape === "string") return [[path, shape]];
  if (shape.kind !== "record") {
    return valuesOf(shape.item, shape.kind === "list" ? `${path}[]` : `${path}.NAME`);
  }
  return Object.entries(shape.fields).flatMap(([key, field]) =>
    valuesOf(field.shape, path === "" ? key : `${path}.${key}`),
  );
}

/** The path of a list or map of plain values, as the table has it: "dns" for "dns[]". */
export function withoutItems(path: string): string {
  return path.replace(/(\[\]|\.NAME)+$/, "");
}
