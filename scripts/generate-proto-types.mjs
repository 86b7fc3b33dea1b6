// Generates TypeScript types from proto/ into src/gen, which git ignores. Decoded messages have the plain name
// (`Task`). Messages to encode, whose fields are optional, have a suffix (`TaskInput`). It also writes the
// parsed schema, which src/rpc/load-proto.ts gives to proto-loader with the same options.
import { execFileSync } from "node:child_process";
import { readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { fileURLToPath } from "node:url";
import protobuf from "protobufjs";

const root = join(dirname(fileURLToPath(import.meta.url)), "..");
const out = join(root, "src/gen");
const files = readdirSync(join(root, "proto")).filter((name) => name.endsWith(".proto")).sort();
rmSync(out, { recursive: true, force: true });
execFileSync(
  join(root, "node_modules/.bin/proto-loader-gen-types"),
  [
    "--grpcLib=@grpc/grpc-js",
    "--longs=Number",
    "--enums=String",
    "--defaults",
    "--oneofs",
    "--importFileExtension=.ts",
    "--includeComments",
    "--inputTemplate=%sInput",
    "--outputTemplate=%s",
    `--includeDirs=${join(root, "proto")}`,
    `--outDir=${out}`,
    ...files,
  ],
  { cwd: root, stdio: ["ignore", "ignore", "inherit"] },
);
const schema = JSON.stringify(protobuf.loadSync(files.map((name) => join(root, "proto", name))));
writeFileSync(join(out, "schema.ts"), `export const schema: string = ${JSON.stringify(schema)};\n`);

// The generated files have unused names, which the compiler settings would refuse.
for (const name of readdirSync(out).filter((entry) => entry.endsWith(".ts"))) {
  const path = join(out, name);
  writeFileSync(path, `// @ts-nocheck\n${readFileSync(path, "utf8")}`);
}
