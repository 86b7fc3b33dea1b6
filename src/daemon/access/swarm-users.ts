import { existsSync, readFileSync } from "node:fs";
import { CoalescedRun } from "../../base/async/coalesced-run.ts";
import { writeFileAtomic } from "../../base/atomic-file.ts";
import type { Clock } from "../../base/clock.ts";
import { errorMessage } from "../../base/errors.ts";
import type { Logger } from "../../base/log.ts";
import type { LoginReport } from "../../gen/skep/LoginReport.ts";
import type { Users } from "../../gen/skep/Users.ts";
import type { ReadPolicy } from "../../rest/access/gate.ts";
import type { KnownUsers } from "../../rest/access/permissions.ts";
import type { Store } from "../../store/store.ts";
import type { SwarmView } from "../state/swarm-view.ts";
import type { LoginInfo, SshAccount } from "./ssh-account.ts";

export interface SwarmUsersDeps {
  /** Stores the names of all current and former users, for use while this node is not a manager. */
  readonly namesFile: string;
  readonly account: SshAccount;
  readonly readPolicy: ReadPolicy | undefined;
  readonly view: Pick<SwarmView, "member">;
  readonly clock: Clock;
  readonly log: Logger;
}

/** After this long without a leader, the user list counts as stale. It is longer than a normal election. */
const leaderlessMaxMs = 5000;
/** Stands for the users of a swarm among the names on a worker, which is not told them. No user can have this name. */
const unnamedUsers = "*";
const retryMs = 60_000;
const errorLengthMax = 1000;
/** `changeId` identifies the latest change to the users. It is empty if there has never been one. */
const noUsers: Users = { users: [], removedNames: [], changeId: "" };

/** Syncs the swarm's users to this node's ssh account whenever they change, and reports whether they can log in. */
export class SwarmUsers {
  readonly #deps: SwarmUsersDeps;
  readonly #names: Set<string>;
  readonly #applying = new CoalescedRun(() => this.#apply());
  #savedText: string;
  /** Undefined while a manager is starting or locked. */
  #desired: Users | undefined;
  #report: LoginReport | undefined;
  #isServing = false;
  #retry: { cancel(): void } | undefined;
  #onReport = (): void => {};

  constructor(deps: SwarmUsersDeps) {
    this.#deps = deps;
    const text = existsSync(deps.namesFile) ? readFileSync(deps.namesFile, "utf8") : "";
    this.#names = new Set(text.split("\n").filter(Boolean));
    this.#savedText = text;
  }

  /** The login status for the node's description. Set only on a manager of a swarm that has had users. */
  get report(): LoginReport | undefined {
    return this.#report;
  }

  get hasHadUsers(): boolean {
    return this.#names.size > (this.#names.has(unnamedUsers) ? 1 : 0);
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
    const onStoreChange = (): void => {
      const cluster = store.view().cluster();
      if (cluster !== undefined) this.#setDesired(cluster.users ?? noUsers);
    };
    store.subscribe(onStoreChange);
    onStoreChange();
  }

  /** Remembers that the swarm has users, so that this node's API stays closed to unknown names after a restart too. */
  noteUnnamedUsers(): void {
    if (this.#names.size > 0) return;
    this.#names.add(unnamedUsers);
    void this.#applying.request();
  }

  /**
   * Forgets the users of an earlier swarm, once this host has created a new one. Leaving is not enough: it would make
   * an administrator of everybody who has a certificate.
   */
  forgetEarlierSwarm(): void {
    this.#names.clear();
    for (const name of namesOf(this.#desired ?? noUsers)) this.#names.add(name);
    void this.#applying.request();
  }

  /** Revokes all keys. Called when the node is not a manager. */
  revokeAll(): void {
    this.#setDesired(noUsers);
  }

  /** Starts syncing. Call it once the API can serve requests. */
  start(): void {
    this.#isServing = true;
    void this.#applying.request();
  }

  async stop(): Promise<void> {
    this.#isServing = false;
    await this.#applying.idle();
    this.#retry?.cancel();
  }

  #setDesired(users: Users): void {
    if (users.changeId === this.#desired?.changeId) return;
    this.#desired = users;
    for (const name of namesOf(users)) this.#names.add(name);
    void this.#applying.request();
  }

  async #apply(): Promise<void> {
    if (!this.#isServing) return;
    const { clock, log } = this.#deps;
    const [desired, before] = [this.#desired, this.#report];
    this.#retry?.cancel();
    const loginInfo = await this.#write(desired).catch((error: unknown) => {
      return { hostKeys: [], port: 0, obstacle: errorMessage(error).slice(0, errorLengthMax) };
    });
    this.#report =
      loginInfo && desired?.changeId
        ? {
            ...loginInfo,
            changeId: desired.changeId,
            namesInFile: this.#namesInAccessFile(desired),
          }
        : undefined;
    if (JSON.stringify(before) !== JSON.stringify(this.#report)) this.#onReport();
    // `obstacle` is the reason why logins would fail, or "".
    const err = this.#report?.obstacle;
    if (!err) return;
    if (err !== before?.obstacle) log.warn({ err }, "users cannot log in to this manager over ssh");
    this.#retry = clock.setTimer(retryMs, () => void this.#applying.request());
  }

  async #write(desired: Users | undefined): Promise<LoginInfo | undefined> {
    const { account, namesFile } = this.#deps;
    const text = [...this.#names].join("\n");
    try {
      if (text !== this.#savedText) await writeFileAtomic(namesFile, text, 0o600);
      this.#savedText = text;
    } finally {
      await account.syncAuthorizedKeys(desired?.users);
    }
    return desired?.changeId ? await account.inspectSshd() : undefined;
  }

  #namesInAccessFile(users: Users): string[] {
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
