// Mocha loads this before the tests. It fails a process in which a test starts an undeclared program, even if the test
// ignores the error, or skips itself. The product may look for optional programs, and finds them missing.
import childProcess, { ChildProcess } from "node:child_process";
import { existsSync } from "node:fs";
import { syncBuiltinESMExports } from "node:module";
import {
  type Call,
  declaredVariable,
  undeclaredIn,
  undeclaredMessage,
} from "./undeclared-calls.ts";

const declared = process.env[declaredVariable]?.split(" ");
const violations: Error[] = [];

export const mochaHooks = {
  afterAll(): void {
    if (violations.length > 0) throw new Error(violations.map(({ stack }) => stack).join("\n"));
  },
};

if (declared !== undefined) {
  // All asynchronous functions of the module end in this method.
  guard(
    ChildProcess.prototype,
    "spawn",
    (options: { file: string; args: string[]; envPairs: string[] }) => ({
      file: options.file,
      args: options.args.slice(1),
      path: options.envPairs.find((pair) => pair.startsWith("PATH="))?.slice("PATH=".length) ?? "",
    }),
  );
  guard(childProcess, "spawnSync", synchronousCall);
  guard(childProcess, "execFileSync", synchronousCall);
  guard(childProcess, "execSync", (script: string) => ({ file: "sh", args: [script], path: "" }));
  syncBuiltinESMExports();
}

function guard<Args extends unknown[]>(
  owner: object,
  name: string,
  callOf: (...args: Args) => Call,
): void {
  const original = Reflect.get(owner, name) as (...args: Args) => unknown;
  Reflect.set(owner, name, function (this: unknown, ...args: Args) {
    const program = undeclaredIn(callOf(...args), declared ?? [], existsSync);
    if (program !== undefined) {
      const error = new Error(undeclaredMessage(program));
      if (!isFromProduct(error)) {
        violations.push(error);
        throw error;
      }
    }
    return original.apply(this, args);
  });
}

function synchronousCall(file: string, ...rest: unknown[]): Call {
  const [args, options] = Array.isArray(rest[0]) ? rest : [[], rest[0]];
  const { env = process.env, shell } = (options ?? {}) as childProcess.SpawnSyncOptions;
  const words = args as string[];
  const path = env["PATH"] ?? "";
  return shell ? { file: "sh", args: [file, ...words], path } : { file, args: words, path };
}

function isFromProduct({ stack = "" }: Error): boolean {
  const frames = stack.split("\n").filter((line) => line.includes("file://"));
  return frames.find((line) => !line.includes(import.meta.url))?.includes("/dist/src/") === true;
}
