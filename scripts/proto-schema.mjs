// Describes the messages and services of proto files as tables, for src/rpc/proto-codec.ts (docs/decisions/0088).
import protobuf from "protobufjs";

/** The text of src/gen/schema.ts. */
export function schemaSource(paths) {
  const all = descendants(protobuf.loadSync(paths).resolveAll());
  const table = (kind, describe) =>
    all
      .filter((one) => one instanceof kind)
      .map((one) => `    "${nameOf(one)}": () => (${describe(one)}),\n`)
      .join("");
  return `import type { Schema } from "../rpc/proto-schema.ts";

const noBytes = Buffer.alloc(0);

export const schema: Schema = {
  messages: {\n${table(protobuf.Type, describeMessage)}  },
  enums: {\n${table(protobuf.Enum, ({ values }) => JSON.stringify(values))}  },
  services: {\n${table(protobuf.Service, describeService)}  },
};
`;
}

function descendants(parent) {
  return (parent.nestedArray ?? []).flatMap((one) => [one, ...descendants(one)]);
}

function nameOf({ fullName }) {
  return fullName.replace(/^\.skep\./, "");
}

function describeMessage({ fieldsArray }) {
  const fields = fieldsArray.toSorted((a, b) => a.id - b.id);
  const blank = fields
    .filter(({ partOf }) => !partOf)
    .toSorted((a, b) => rankOf(a) - rankOf(b))
    .map((field) => `${field.name}: ${defaultOf(field)}`);
  const rows = JSON.stringify(fields.map(describeField));
  return `{ blank: () => ({ ${blank.join(", ")} }), fields: ${rows} }`;
}

// The order of the properties in decoded messages, which is visible in their JSON.
function rankOf({ repeated, map }) {
  if (repeated) return 0;
  return map ? 1 : 2;
}

function defaultOf({ repeated, map, resolvedType, type }) {
  if (repeated) return "[]";
  if (map) return "{}";
  if (resolvedType instanceof protobuf.Enum) return `"${Object.keys(resolvedType.values)[0]}"`;
  if (resolvedType) return "null";
  return { string: '""', bool: "false", bytes: "noBytes" }[type] ?? "0";
}

function describeField({ id, name, fullName, type, resolvedType, repeated, map, keyType, partOf }) {
  if (map && keyType !== "string") throw new Error(`the keys of ${fullName} must be strings`);
  const rule = repeated ? "repeated" : map ? "map" : "single";
  return [id, name, resolvedType ? nameOf(resolvedType) : type, rule, ...(partOf ? [partOf.name] : [])];
}

function describeService({ methodsArray }) {
  return JSON.stringify(
    methodsArray.map((method) => [
      method.name,
      nameOf(method.resolvedRequestType),
      method.requestStream === true,
      nameOf(method.resolvedResponseType),
      method.responseStream === true,
    ]),
  );
}
