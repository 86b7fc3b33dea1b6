import { failedPrecondition } from "../../../../base/errors.ts";
import { checkFreeSpace } from "./free-space.ts";
import { Jail, type JailOptions } from "./jail.ts";

export interface ScriptRequest extends Omit<JailOptions, "onMessage"> {
  readonly signal: AbortSignal;
}

/** Runs a script in a jail, and resolves with its standard output, which must be short. */
export async function runScript({ signal, ...options }: ScriptRequest): Promise<string> {
  signal.throwIfAborted();
  let [output, firstMessage] = ["", ""];
  const onMessage = (line: string) => {
    firstMessage ||= line;
  };
  const jail = new Jail({ ...options, onMessage });
  const kill = () => jail.kill();
  signal.addEventListener("abort", kill);
  jail.output.on("data", (chunk: Buffer) => {
    output += chunk;
  });
  const exitCode = await jail.ended;
  signal.removeEventListener("abort", kill);
  signal.throwIfAborted();
  if (exitCode === 0) return output;
  await checkFreeSpace(options.folder); // A full disk is reported in preference to the script's own error.
  throw failedPrecondition(firstMessage || `exit code ${exitCode}`);
}
