import { type ChildProcessWithoutNullStreams, spawn } from "node:child_process";
import { Agent } from "node:http";
import { Socket } from "node:net";
import { Duplex } from "node:stream";
import { errnoCode } from "../../base/errors.ts";
import type { SshAddress } from "./endpoint.ts";
import { sharingOptions, stopSharing } from "./shared-login.ts";
import type { Transport } from "./transport.ts";

/** By default, sshd begins to drop connections when ten are logging in. */
const connectionsMax = 8;
const errorCharactersMax = 4096;
const lastWordsMs = 1000;

/** Switches off those of the user's settings for a host that are meant for a login by hand. */
export const pipeSettings = [
  "RemoteCommand=none",
  "ClearAllForwardings=yes",
  "PermitLocalCommand=no",
];

/** Connects through the user's `ssh`, so that its configuration, agent and known hosts apply. If muted, it fails instead of asking. */
export function sshTransport(address: SshAddress, isMuted = false): Transport {
  const destination = sshDestination(address);
  const sharing = sharingOptions(destination, process.env);
  const settings = ["ConnectTimeout=30", "ServerAliveInterval=5", "ServerAliveCountMax=4"];
  settings.push(...pipeSettings, ...(isMuted ? ["BatchMode=yes"] : []));
  const transport = transportBySsh([
    ...["-T", ...settings.flatMap((one) => ["-o", one]), ...sharing, ...destination, "skep"],
    ...(address.path === undefined ? [] : ["--host", `unix://${address.path}`]),
    ...["system", "dial-stdio"],
  ]);
  // A login keeps the groups that it began with, so one that could not use Skep must not outlast the remedy.
  const onError = (error: Error): void => {
    if (/EACCES|permission denied|not found/.test(String(error))) stopSharing(sharing, destination);
  };
  return { ...transport, dial: () => transport.dial().on("error", onError) };
}

/** The arguments of `ssh` that name the host. Only the remote command may follow them. */
export function sshDestination({ host, user, port }: SshAddress): string[] {
  return [
    ...(user === undefined ? [] : ["-l", user]),
    ...(port === undefined ? [] : ["-p", port]),
    ...["--", host],
  ];
}

/** Each connection is an `ssh` with these arguments, whose input begins with `preface`. */
export function transportBySsh(args: readonly string[], preface = ""): Transport {
  const dial = (): Duplex => new SshConnection(args, preface);
  // A login is slow, so later requests reuse its connection.
  const agent = Object.assign(new Agent({ keepAlive: true, maxSockets: connectionsMax }), {
    createConnection: dial,
    keepSocketAlive: (connection: SshConnection) => {
      connection.unref();
      return true;
    },
  });
  return {
    options: { agent },
    dial,
    advice: (error) =>
      errnoCode(error) === "ENOENT"
        ? "The program ssh is missing; install openssh-client."
        : 'Check that you can log in with ssh and run "skep version" there.',
  };
}

/** The standard input and output of an ssh process. If ssh fails, the stream fails with its message. */
class SshConnection extends Duplex {
  readonly #child: ChildProcessWithoutNullStreams;
  /** The end of what the login's scripts have printed. Undefined once the daemon has answered. */
  #greeting: Buffer | undefined = Buffer.alloc(0);

  constructor(args: readonly string[], preface: string) {
    // A half-open connection would stay in the pool after ssh has ended, and the next request would hang on it.
    super({ allowHalfOpen: false });
    const child = spawn("ssh", args);
    this.#child = child;
    let message = "";
    child.stderr.on("data", (chunk: Buffer) => {
      message = `${message}${chunk}`.slice(-errorCharactersMax);
    });
    child.stdout.on("data", (chunk: Buffer) => {
      const answer = this.#withoutGreeting(chunk);
      if (answer !== undefined && !this.push(answer)) child.stdout.pause();
    });
    child.stdin.on("error", () => {}); // The exit of ssh tells more than a broken pipe.
    if (preface !== "") child.stdin.write(preface);
    child.on("error", (error) => this.destroy(error));
    // The jump host's ssh of a shared login keeps the pipe for errors open.
    child.on("exit", () => setTimeout(() => child.stderr.destroy(), lastWordsMs).unref());
    child.on("close", (code, signal) => {
      const reason = message.trim() || this.#greeting?.toString().trim();
      if (code === 0) this.push(null);
      else this.destroy(new Error(reason || `ssh ended with ${code ?? signal}`));
    });
  }

  /** An idle connection lets this program exit. ssh then ends, because its input is closed. */
  unref(): void {
    for (const handle of this.#handles()) handle.unref();
  }

  /** The agent calls this when it reuses the connection. */
  ref(): void {
    for (const handle of this.#handles()) handle.ref();
  }

  #withoutGreeting(chunk: Buffer): Buffer | undefined {
    if (this.#greeting === undefined) return chunk;
    const got = Buffer.concat([this.#greeting, chunk]);
    const start = got.toString("latin1").search(/HTTP\/1\.[01] \d{3} /);
    this.#greeting = start < 0 ? got.subarray(-errorCharactersMax) : undefined;
    return start < 0 ? undefined : got.subarray(start);
  }

  #handles() {
    return [this.#child, ...this.#child.stdio.filter((pipe) => pipe instanceof Socket)];
  }

  override _read(): void {
    this.#child.stdout.resume();
  }

  override _write(chunk: Buffer, _encoding: string, done: () => void): void {
    this.#child.stdin.write(chunk, () => done());
  }

  override _final(done: () => void): void {
    this.#child.stdin.end();
    done();
  }

  override _destroy(error: Error | null, done: (error: Error | null) => void): void {
    if (this.#child.pid !== undefined) this.#child.kill();
    for (const pipe of this.#child.stdio) pipe?.destroy();
    done(error);
  }
}
