import assert from "node:assert/strict";
import { silentLogger } from "../../../../src/base/log.ts";
import type { AuditEntry } from "../../../../src/rest/access/audit.ts";
import type { Caller } from "../../../../src/rest/access/caller.ts";
import type { RightSources } from "../../../../src/rest/access/gate.ts";
import { parsePolicy } from "../../../../src/rest/access/rights.ts";
import { RestApp } from "../../../../src/rest/app.ts";
import type { ControlDaemon } from "../../../support/cluster/control-daemon.ts";
import { FakeClock } from "../../../support/fakes/fake-clock.ts";
import { type InjectResponse, inject } from "../../../support/fakes/inject.ts";
import { seededRandom } from "../../../support/seeded-random.ts";

/** The API with roles and an audit log in memory. The user "root" is always an administrator. */
export class GuardedApi {
  readonly clock = new FakeClock();
  readonly entries: AuditEntry[] = [];
  readonly disconnected: string[] = [];
  accessFile: string;
  readonly app: RestApp;

  constructor(
    { served }: Pick<ControlDaemon, "served">,
    accessFile: string,
    sources: RightSources = {},
  ) {
    this.accessFile = accessFile;
    this.app = new RestApp({
      ...{ backend: served, clock: this.clock, random: seededRandom(1), log: silentLogger },
      readPolicy: () => parsePolicy(`${this.accessFile}\nroot: admin`, "access"),
      ...sources,
      audit: (entry) => this.entries.push(entry),
    });
  }

  /** `line` is such as "GET /nodes". The request counts as open afterwards. */
  call(
    user: string,
    line: string,
    body?: unknown,
    more: Partial<Caller> = {},
    headers: Record<string, string> = {},
  ): Promise<InjectResponse> {
    const [method = "", path = ""] = line.split(" ");
    const disconnect = () => this.disconnected.push(user);
    const caller: Caller = { user, via: "tls", from: "192.0.2.1", disconnect, ...more };
    return inject(this.app, { method, path, body, caller, headers });
  }

  async allowed<T>(user: string, line: string, body?: unknown): Promise<T> {
    const answer = await this.call(user, line, body);
    assert.ok(answer.status < 300, answer.text());
    return JSON.parse(answer.text() || "null");
  }

  /** The right that the refusal names. */
  async missingRight(user: string, line: string, body?: unknown): Promise<string | undefined> {
    const answer = await this.call(user, line, body);
    assert.equal(answer.status, 403, `${line}: ${answer.text()}`);
    return /lacks the right \\"(.*?)\\"/.exec(answer.text())?.[1];
  }
}
