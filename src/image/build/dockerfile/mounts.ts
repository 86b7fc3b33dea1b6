import { createHash } from "node:crypto";
import { posix } from "node:path";
import { type Instruction, parseError } from "./instructions.ts";

/** The options of `RUN --mount`, by their usual names. One without a value is "true". */
export type Mount = Map<string, string>;

/** A secret that becomes a variable is mounted at a path that begins so. The runtime's wrapper reads it there. */
export const variableTarget = "/dev/.skep-variable-";
/** Matches the end of the id of such a secret, which has the name of the variable. */
export const variableSuffix = /\.skep-variable\.(\w+)/;

const flagStart = "--mount=";
const usualNames = new Map(
  Object.entries({
    src: "source",
    dst: "target",
    destination: "target",
    readonly: "ro",
    readwrite: "rw",
  }),
);

/** Buildah has more options, some of which change the owner of a source before it has been checked. */
const knownOptions = [
  ..."type source target from ro rw id sharing mode uid gid size env required".split(" "),
  ..."nosuid nodev noexec bind-nonrecursive tmpfs-size tmpfs-mode tmpcopyup".split(" "),
];
/** Options of Podman's users, which have no effect in a step. */
const idleOptions =
  "z relabel consistency bind-propagation shared rshared private rprivate slave rslave".split(" ");

/** Pure: the mounts of an instruction. */
export function mountsOf({ flags }: Instruction): Mount[] {
  return flags.filter((flag) => flag.startsWith(flagStart)).map(parseMount);
}

/** Pure: the paths of the context that an instruction mounts. */
export function mountedPaths(instruction: Instruction): string[] {
  return mountsOf(instruction)
    .filter((mount) => mount.get("type") === "bind" && !mount.has("from"))
    .map((mount) => mount.get("source")?.replaceAll('"', "") ?? ".");
}

/**
 * Pure: a flag without variables, in the one spelling that every buildah reads as Docker does. Other flags than --mount
 * stay as they are. Throws INVALID_ARGUMENT.
 */
export function plainMounts(
  flag: string,
  expand: (word: string) => string,
  line: number,
): string[] {
  if (!flag.startsWith(flagStart)) return [flag];
  const mount = parseMount(flag);
  for (const name of idleOptions) mount.delete(name);
  for (const [name, written] of mount) {
    if (!knownOptions.includes(name)) {
      throw parseError(line, `unknown option of a mount: ${JSON.stringify(name.slice(0, 80))}`);
    }
    // The plan knows its sources by the way they are written.
    if (name === "from") continue;
    const value = expand(written);
    if (/[,"'$\\\0\n]/.test(value)) {
      throw parseError(line, `cannot use ${JSON.stringify(value)} as the ${name} of a mount`);
    }
    mount.set(name, name === "target" ? posix.normalize(value) : value);
  }
  const type = mount.get("type");
  if (type === "secret") return plainSecret(mount, line).map(mountFlag);
  const isWritable = mount.has("rw")
    ? isOn(mount.get("rw"))
    : mount.has("ro")
      ? !isOn(mount.get("ro"))
      : type !== "bind";
  for (const name of ["ro", "rw"]) mount.delete(name);
  if (type === "cache") plainCache(mount);
  if (type === "tmpfs") rename(mount, "size", "tmpfs-size");
  const access = type === "bind" ? (isWritable ? ",rw" : "") : isWritable ? "" : ",ro";
  return [mountFlag(mount) + access];
}

function parseMount(flag: string): Mount {
  const mount = new Map([["type", "bind"]]);
  const text = flag.slice(flagStart.length).replace(/^(["'])([^"']*)\1$/, "$2");
  for (const option of text.split(",")) {
    const [, written = "", value = "true"] = /^([^=]*)(?:=(.*))?$/s.exec(option) ?? [];
    const name = written.toLowerCase();
    mount.set(usualNames.get(name) ?? name, value);
  }
  return mount;
}

// Buildah also ends a flag at some bytes of other characters than ASCII.
function mountFlag(mount: Mount): string {
  const options = [...mount].map(
    ([name, value]) => `${name}=${/[^!-~]/.test(value) ? `"${value}"` : value}`,
  );
  return flagStart + options.join(",");
}

// Buildah uses the id as a path, which may lead out of its folder before 1.37.5. It also gives a cache to another
// owner as it is, before 1.40, and does not know "private".
function plainCache(mount: Mount): void {
  const identity = [
    mount.get("id") ?? mount.get("target"),
    ...["uid", "gid", "mode"].map((name) => mount.get(name)),
  ];
  mount.set("id", createHash("sha256").update(JSON.stringify(identity)).digest("hex"));
  if (mount.get("sharing") === "private") mount.set("sharing", "locked");
}

// Buildah has `env` only from 1.44 on.
function plainSecret(mount: Mount, line: number): Mount[] {
  rename(mount, "source", "id");
  const id = mount.get("id") ?? posix.basename(mount.get("target") ?? "");
  const variable = mount.get("env");
  mount.set("id", id).delete("env");
  if (variable === undefined) return [mount];
  if (!/^\w+$/.test(variable)) throw parseError(line, `invalid name of a variable: "${variable}"`);
  const asVariable = new Map(mount)
    .set("id", `${id}.skep-variable.${variable}`)
    .set("target", variableTarget + variable);
  return mount.has("target") ? [mount, asVariable] : [asVariable];
}

function rename(mount: Mount, old: string, name: string): void {
  const value = mount.get(old);
  if (value !== undefined) mount.set(name, value).delete(old);
}

function isOn(value = ""): boolean {
  return /^(1|t|true)$/i.test(value);
}
