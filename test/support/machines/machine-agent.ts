import type { CommandResult } from "../../../src/base/command.ts";
import { JsonSocket } from "../cluster/json-socket.ts";
import { until } from "../until.ts";

interface ExecStatus {
  readonly exited: boolean;
  readonly exitcode?: number;
  readonly signal?: number;
  readonly "out-data"?: string;
  readonly "err-data"?: string;
}

const path = "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin";

/** Runs programs inside a virtual machine through QEMU's guest agent, which needs no network. */
export class MachineAgent {
  readonly #socketPath: string;
  #socket: JsonSocket | undefined;

  constructor(socketPath: string) {
    this.#socketPath = socketPath;
  }

  /** Waits until the agent answers: the machine has started. */
  async ready(timeoutMs: number): Promise<void> {
    await until("the machine's guest agent", timeoutMs, async () => {
      // Requests sent before the agent started are lost or answered late, so each attempt uses a new connection.
      this.close();
      this.#socket = await JsonSocket.connect(this.#socketPath);
      const id = Math.floor(Math.random() * 1e9);
      const answer = this.#socket.call("guest-sync-delimited", { id }, 2000);
      return (await answer.catch(() => undefined)) === id;
    });
  }

  /** Runs a line of bash to its end; resolves for any exit code. */
  async exec(command: string, timeoutMs: number, input = ""): Promise<CommandResult> {
    const { pid } = (await this.#call("guest-exec", {
      path: "/bin/bash",
      arg: ["-c", command],
      env: [path, "HOME=/root", "LANG=C.UTF-8", "SKEP_WRAP=0"],
      "input-data": Buffer.from(input).toString("base64"),
      "capture-output": true,
    })) as { pid: number };
    const status = await this.#ended(pid, command, timeoutMs);
    return {
      exitCode: status.exitcode ?? 128 + (status.signal ?? 0),
      stdout: decoded(status["out-data"]),
      stderr: decoded(status["err-data"]),
    };
  }

  /** Polls less often for long commands, to save the time of the emulated processor. */
  async #ended(pid: number, command: string, timeoutMs: number): Promise<ExecStatus> {
    const startMs = performance.now();
    for (;;) {
      const status = (await this.#call("guest-exec-status", { pid })) as ExecStatus;
      if (status.exited) return status;
      const passedMs = performance.now() - startMs;
      if (passedMs > timeoutMs) throw new Error(`no end within ${timeoutMs} ms: ${command}`);
      await new Promise((resolve) => setTimeout(resolve, Math.min(1000, 50 + passedMs / 5)));
    }
  }

  close(): void {
    this.#socket?.close();
    this.#socket = undefined;
  }

  #call(execute: string, args: object): Promise<unknown> {
    if (this.#socket === undefined) throw new Error("the machine's agent is not connected");
    return this.#socket.call(execute, args);
  }
}

function decoded(base64: string | undefined): string {
  return Buffer.from(base64 ?? "", "base64").toString();
}
