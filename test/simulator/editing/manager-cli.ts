import { acceptHeader } from "../../../src/api/wire/guard.ts";
import type { ReleaseCreatedJson } from "../../../src/api/wire/release.ts";
import { must } from "../../../src/base/assert.ts";
import { silentLogger } from "../../../src/base/log.ts";
import type { Random } from "../../../src/base/random.ts";
import type { Session } from "../../../src/cli/session.ts";
import { printEmitted } from "../../../src/cli/session.ts";
import { ApiClient, type CallOptions } from "../../../src/client/connection/client.ts";
import { ApiError } from "../../../src/client/routes/api-error.ts";
import { createControlApi } from "../../../src/manager/control/control-api.ts";
import { makePlan } from "../../../src/operations/plan/make-plan.ts";
import { releaseContent } from "../../../src/project/plan/release-request.ts";
import { readStack } from "../../../src/project/semantics/read-stack.ts";
import { RestApp } from "../../../src/rest/app.ts";
import { FakeBackend } from "../../support/fakes/fake-backend.ts";
import { inject } from "../../support/fakes/inject.ts";
import type { SimManager } from "../cluster/manager.ts";
import { composeText, type Project, stack } from "./project.ts";

/** The command line on one process of a simulated manager, with the real compose reader, planner and REST API. */
export class ManagerCli extends ApiClient {
  readonly #app: RestApp;
  readonly #session: Session;

  constructor(manager: SimManager, random: Random) {
    super("unix:///simulated");
    const clock = manager.clock.of(must(manager.process, "a process"));
    const [control, store] = [must(manager.control, "the API"), must(manager.store, "a store")];
    const deps = { clock, random, log: silentLogger };
    const cluster = createControlApi({
      ...{ store, clock, random },
      local: () => control,
      leaderAddress: () => undefined,
      channels: { unary: () => Promise.reject(new Error("requests are not forwarded")) },
    });
    this.#app = new RestApp({ backend: { cluster, node: new FakeBackend(deps).node }, ...deps });
    this.#session = {
      ...{ client: this, print() {}, warn() {}, emit: printEmitted, terminal: false, columns: 80 },
      interrupted: new AbortController().signal,
      now: () => clock.now(),
    };
  }

  /** Does what `skep deploy --detach` does, and resolves with its warnings. */
  async deploy(project: Project, timeoutMs: number): Promise<readonly string[]> {
    const sources = [{ file: "compose.yaml", text: composeText(project) }];
    const nothing = () => undefined;
    const { model, problems } = readStack(
      sources,
      `/${stack}`,
      nothing,
      { readBytes: nothing },
      "up",
    );
    problems.check();
    const plan = await makePlan(this.#session, stack, model, "never");
    const content = releaseContent(stack, plan, { model, images: new Map() });
    return [...plan.warnings, ...(await this.#release("releases", content, timeoutMs))];
  }

  rollBack(timeoutMs: number): Promise<readonly string[]> {
    return this.#release("rollback", {}, timeoutMs);
  }

  override get<T>(path: string, query: CallOptions["query"] = {}): Promise<T> {
    return this.#call("GET", path, { query });
  }

  override post<T>(path: string, options: CallOptions = {}): Promise<T> {
    return this.#call("POST", path, options);
  }

  async #release(route: string, content: object, timeoutMs: number): Promise<readonly string[]> {
    const body = { ...content, Prune: "released", Timeout: timeoutMs * 1e6 };
    // The user means every edit, also one that leaves data behind.
    const options = { body, headers: { [acceptHeader]: "data:*,downgrade:*" } };
    return (await this.post<ReleaseCreatedJson>(`/stacks/${stack}/${route}`, options)).Warnings;
  }

  async #call<T>(
    method: string,
    path: string,
    { query = {}, body, headers = {} }: CallOptions,
  ): Promise<T> {
    const search = new URLSearchParams();
    for (const [key, value] of Object.entries(query))
      if (value !== undefined) search.set(key, String(value));
    const answer = await inject(this.#app, { method, path: `${path}?${search}`, body, headers });
    if (answer.status >= 400) throw new ApiError(answer.status, answer.text());
    return answer.json() as T;
  }
}
