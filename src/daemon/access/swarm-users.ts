import { existsSync, readFileSync } from "node:fs";
import { CoalescedRun } from "../../base/async/coalesced-run.ts";
import { writeFileAtomic } from "../../base/atomic-file.ts";
import type { Clock } from "../../base/clock.ts";
import { errorMessage } from "../../base/errors.ts";
import type { Logger } from "../../base/log.ts";
import type { LoginReport } from "../../gen/skep/LoginReport.ts";
import type { Users } from "../../gen/skep/Users.ts";
import type { ReadPolicy } from "../../rest/access/gate.ts";
import type { KnownUsers } from "../../rest/access/standing.ts";
import type { Store } from "../../store/store.ts";
import type { SwarmView } from "../state/swarm-view.ts";
import type { LoginFacts, SshAccount } from "./ssh-account.ts";

export interface SwarmUsersDeps {
  /** Keeps the names of all who were ever users, for the times when no manager runs here. */
  readonly namesFile: string;
  readonly account: SshAccount;
  readonly readPolicy: ReadPolicy | undefined;
  readonly view: Pick<SwarmView, "member">;
  readonly clock: Clock;
  readonly log: Logger;
}

/** Longer than an election takes. */
const leaderlessMaxMs = 5000;
const retryMs = 60_000;
const obstacleLengthMax = 1000;
const nobody: Users = { users: [], removedNames: [], changeId: "" };

/** Applies the swarm's users on this node. It does nothing between their changes. */
export class SwarmUsers {
  readonly #deps: SwarmUsersDeps;
  readonly #names: Set<string>;
  readonly #applying = new CoalescedRun(() => this.#apply());
  #savedNames: number;
  /** Undefined while a manager is starting or locked. */
  #wanted: Users | undefined;
  #report: LoginReport | undefined;
  #isServing = false;
  #retry: { cancel(): void } | undefined;
  #onReport = (): void => {};

  constructor(deps: SwarmUsersDeps) {
    this.#deps = deps;
    const text = existsSync(deps.namesFile) ? readFileSync(deps.namesFile, "utf8") : "";
    this.#names = new Set(text.split("\n").filter(Boolean));
    this.#savedNames = this.#names.size;
  }

  /** For the node's description. Only a manager of a swarm that has had users reports. */
  get report(): LoginReport | undefined {
    return this.#report;
  }

  get hasHadUsers(): boolean {
    return this.#names.size > 0;
  }

  known(): KnownUsers {
    const { member } = this.#deps.view;
    return {
      users: member?.manager()?.store.view().cluster()?.users?.users ?? [],
      names: this.#names,
      isCutOff: (member?.raftStatus()?.leaderlessMs ?? 0) > leaderlessMaxMs,
    };
  }

  /** Follows the store of a manager that has started. */
  follow(store: Store, onReport: () => void): void {
    this.#onReport = onReport;
    const look = (): void => {
      const cluster = store.view().cluster();
      if (cluster !== undefined) this.#want(cluster.users ?? nobody);
    };
    store.subscribe(look);
    look();
  }

  /** The node is no manager, so no key may log in. */
  forget(): void {
    this.#want(nobody);
  }

  /** Begins once the API can answer. */
  start(): void {
    this.#isServing = true;
    void this.#applying.request();
  }

  async stop(): Promise<void> {
    this.#isServing = false;
    await this.#applying.idle();
    this.#retry?.cancel();
  }

  #want(users: Users): void {
    if (users.changeId === this.#wanted?.changeId) return;
    this.#wanted = users;
    for (const name of namesOf(users)) this.#names.add(name);
    void this.#applying.request();
  }

  async #apply(): Promise<void> {
    if (!this.#isServing) return;
    const { clock, log } = this.#deps;
    const [wanted, before] = [this.#wanted, this.#report];
    this.#retry?.cancel();
    const facts = await this.#write(wanted).catch((error: unknown) => {
      return { hostKeys: [], port: 0, obstacle: errorMessage(error).slice(0, obstacleLengthMax) };
    });
    this.#report =
      facts && wanted?.changeId
        ? { ...facts, changeId: wanted.changeId, namesInFile: this.#namesInFile(wanted) }
        : undefined;
    if (JSON.stringify(before) !== JSON.stringify(this.#report)) this.#onReport();
    const err = this.#report?.obstacle;
    if (!err) return;
    if (err !== before?.obstacle) log.warn({ err }, "users cannot log in at this manager by ssh");
    this.#retry = clock.setTimer(retryMs, () => void this.#applying.request());
  }

  async #write(wanted: Users | undefined): Promise<LoginFacts | undefined> {
    const { account, namesFile } = this.#deps;
    const names = [...this.#names];
    try {
      if (names.length > this.#savedNames)
        await writeFileAtomic(namesFile, names.join("\n"), 0o600);
      this.#savedNames = names.length;
    } finally {
      await account.admit(wanted?.users);
    }
    return wanted?.changeId ? await account.examine() : undefined;
  }

  #namesInFile(users: Users): string[] {
    try {
      const policy = this.#deps.readPolicy?.();
      return namesOf(users).filter((name) => policy?.get(name)?.size);
    } catch {
      return []; // A broken file gives no rights, and has been logged.
    }
  }
}

function namesOf({ users, removedNames }: Users): string[] {
  return [...users.map(({ name }) => name), ...removedNames];
}
