import { basename, delimiter, dirname, join } from "node:path";

/** The runner puts the names of the declared programs into this variable, if the tier limits them. */
export const declaredVariable = "SKEP_TEST_PROGRAMS";

export const systemFolders = [
  "/usr/local/sbin",
  "/usr/local/bin",
  "/usr/sbin",
  "/usr/bin",
  "/sbin",
  "/bin",
];

const systemPath = new RegExp(`(?<![\\w./}-])(?:${systemFolders.join("|")})/[\\w.+-]+`, "g");
const advice =
  'a fast test needs it in test/support/runner/requirements.ts, and a fast or smoke test in the group "test" of scripts/install-deps';

export interface Call {
  readonly file: string;
  readonly args: readonly string[];
  /** The PATH of the child. */
  readonly path: string;
}

/** Pure: the undeclared program that a call names, if any. A test's own script, such as a stand-in, is allowed. */
export function undeclaredIn(
  { file, args, path }: Call,
  declared: readonly string[],
  exists: (path: string) => boolean,
): string | undefined {
  const isOwn = file.includes("/")
    ? !systemFolders.includes(dirname(file))
    : path
        .split(delimiter)
        .some((folder) => !systemFolders.includes(folder) && exists(join(folder, file)));
  const isShell = ["sh", "bash", "env"].includes(basename(file));
  const inScript = isShell ? (args.join(" ").match(systemPath) ?? []) : [];
  return [...(isOwn ? [] : [file]), ...inScript]
    .map((program) => basename(program))
    .find((name) => !declared.includes(name));
}

export function undeclaredMessage(name: string): string {
  return `the program ${name} is not declared for this test; ${advice}`;
}

/** A line for each program that a shell, `env`, `nsenter` or the product's `posixSpawn` has reported as missing. */
export function adviceOnMissingPrograms(output: string): string[] {
  const reports = [
    /([\w.+-]+): (?:command )?not found/g,
    /cannot run \S*?([\w.+-]+): ENOENT/g,
    /(?:env: |failed to execute )\S*?([\w.+-]+)['’]?: No such file/g,
  ];
  const names = reports.flatMap((report) => [...output.matchAll(report)].map(([, name]) => name));
  return [...new Set(names)].map(
    (name) => `If ${name} is a program that is hidden from this test: ${advice}.`,
  );
}
