import type { ChildProcess } from "node:child_process";
import { writeFileSync } from "node:fs";
import { dirname, join, resolve } from "node:path";
import { fileURLToPath } from "node:url";
import type { RaftMember } from "../src/raft/storage/snapshot-store.ts";
import type { TlsIdentity } from "../src/rpc/credentials.ts";
import type { TestHost } from "../test/support/cluster/test-hosts.ts";
import { until } from "../test/support/until.ts";
import { end } from "./etcd.ts";
import type { MemberOptions, MemberReply, MemberRequest } from "./member.ts";

const defaultPort = 2377;
const here = dirname(fileURLToPath(import.meta.url));

/** The path of a compiled program of this folder. An absolute path stays as it is. */
export function programPath(name: string): string {
  return resolve(here, `${name}.js`);
}

/** The program of a member and its settings. */
export interface MemberProgram {
  readonly program: string;
  readonly nodeFlags?: readonly string[];
  /** 2377 by default. A second group on the same hosts needs another port. */
  readonly port?: number;
}

/**
 * Node's flags from `text`, which are separated by blanks, and those that write CPU profiles to the folder `profile`.
 */
export function nodeFlags(text: string, profile: string | undefined): string[] {
  const flags = text.split(" ").filter((flag) => flag !== "");
  return profile === undefined ? flags : [...flags, "--cpu-prof", "--cpu-prof-dir", profile];
}

/** The Raft member on a host. */
export function memberOf(
  host: TestHost,
  { nodeId }: TlsIdentity,
  raftId: number,
  port: number = defaultPort,
): RaftMember {
  return { raftId, nodeId, address: `${host.ip}:${port}` };
}

/** Controls the process of a Raft member. */
export class MemberProcess {
  readonly self: RaftMember;
  readonly host: TestHost;
  readonly #start: () => ChildProcess;
  readonly #replies: MemberReply[] = [];
  #child: ChildProcess;
  /** Number of voters that the member reported last. */
  voters = 1;

  /** `number` is the member's Raft id. `peers` is empty for the first member. */
  constructor(
    { program, nodeFlags = [], port = defaultPort }: MemberProgram,
    host: TestHost,
    identity: TlsIdentity,
    number: number,
    peers: readonly RaftMember[],
  ) {
    this.host = host;
    this.self = memberOf(host, identity, number, port);
    const folder = join(host.stateDir, port === defaultPort ? "raft" : `raft-${port}`);
    const identityFile = join(host.stateDir, "identity.json");
    writeFileSync(identityFile, JSON.stringify(identity), { mode: 0o600 });
    const options: MemberOptions = { self: this.self, peers, folder, identityFile };
    const args = [...nodeFlags, programPath(program), JSON.stringify(options)];
    this.#start = () => {
      const child = host.spawn(process.execPath, args, {
        stdio: ["ignore", "inherit", "inherit", "ipc"],
      });
      child.on("message", (reply: MemberReply) => {
        if (reply.kind === "voters") this.voters = reply.count;
        else this.#replies.push(reply);
      });
      return child;
    };
    this.#child = this.#start();
  }

  get pid(): number {
    return this.#child.pid ?? 0;
  }

  /** Resolves when the member accepts calls. */
  async ready(timeoutMs = 15_000): Promise<void> {
    await this.#reply("ready", timeoutMs);
  }

  /** Adds another member to the group. This member must be the leader. */
  async add(member: RaftMember): Promise<void> {
    await this.ask({ kind: "add", member }, "added");
  }

  /** Sends a request that has no answer. */
  send(request: MemberRequest): void {
    this.#child.send(request);
  }

  /** Sends a request and waits for the answer of this kind. */
  async ask<K extends MemberReply["kind"]>(
    request: MemberRequest,
    kind: K,
    timeoutMs = 15_000,
  ): Promise<Extract<MemberReply, { kind: K }>> {
    this.send(request);
    return await this.#reply(kind, timeoutMs);
  }

  /** Kills the process and starts it again. */
  async restart(): Promise<void> {
    await end(this.#child, "SIGKILL");
    this.#child = this.#start();
  }

  async stop(): Promise<void> {
    await end(this.#child);
  }

  async #reply<K extends MemberReply["kind"]>(
    kind: K,
    timeoutMs: number,
  ): Promise<Extract<MemberReply, { kind: K }>> {
    return await until(
      `member ${this.self.raftId}: ${kind}`,
      timeoutMs,
      () => {
        const at = this.#replies.findIndex((reply) => reply.kind === kind);
        if (at < 0) return undefined;
        return this.#replies.splice(at, 1)[0] as Extract<MemberReply, { kind: K }>;
      },
      5,
    );
  }
}
