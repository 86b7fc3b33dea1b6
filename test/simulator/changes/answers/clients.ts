import assert from "node:assert/strict";
import { EventEmitter } from "node:events";
import type { WebSocket } from "ws";
import type { PreviewJson } from "../../../../src/api/wire/console.ts";
import type {
  StackFilesJson,
  StackPreviewJson,
  StackSourceJson,
} from "../../../../src/api/wire/console-stack.ts";
import type { GuardFindingJson } from "../../../../src/api/wire/guard.ts";
import { must } from "../../../../src/base/assert.ts";
import { ApiError } from "../../../../src/client/routes/api-error.ts";
import { requestSession } from "../../../../src/console/server/request-session.ts";
import { errorResponseOf } from "../../../../src/console/server/route.ts";
import { jsonRoutes, socketRoutes } from "../../../../src/console/server/routes.ts";
import { GuardRefusal } from "../../../../src/operations/guard/review-findings.ts";
import type { User } from "../../../support/changes/steps.ts";
import type { SimGround } from "../ground.ts";

/** What a user sees of a command. */
export interface Reply {
  readonly hasFailed: boolean;
  readonly text: string;
  /** The names that a refusal offers as answers. */
  readonly names: readonly string[];
}

/** The three kinds of client. Each request is noted in `story`. */
export class Clients {
  readonly #ground: SimGround;
  readonly #story: string[];
  readonly #signal = new AbortController().signal;

  constructor(ground: SimGround, story: string[]) {
    [this.#ground, this.#story] = [ground, story];
  }

  async skep(user: User, line: string): Promise<Reply> {
    const { exitCode, output } = await this.#ground.skep(user, line);
    this.#story.push(`${user}$ skep ${line}`, output);
    const names = [...output.matchAll(/--accept '?([^ '"`]+)/g)].flatMap(([, list = ""]) =>
      list.split(","),
    );
    return { hasFailed: exitCode !== 0, text: output, names: [...new Set(names)] };
  }

  /** A request of Docker's tools, which print only the message of an error. */
  docker(method: string, path: string, body: unknown, accept: readonly string[]): Promise<Reply> {
    const headers = accept.length > 0 ? { "X-Skep-Accept": accept.join(",") } : {};
    return this.#reply(
      `docker: ${method} ${path} ${JSON.stringify({ ...headers, body })}`,
      () => this.#ground.leader.stream(method, path, { body, headers }),
      ({ message }) => /skep\.accept=([^ "`]+)/.exec(message)?.[1]?.split(",") ?? [],
    );
  }

  /** A request that a page of the console sends to the API. */
  page(path: string, body: unknown, accept: readonly string[]): Promise<Reply> {
    const headers = accept.length > 0 ? { "X-Skep-Accept": accept.join(",") } : {};
    return this.#reply(`console: POST ${path} ${JSON.stringify({ ...headers, body })}`, () =>
      this.#ground.leader.stream("POST", path, { body, headers }),
    );
  }

  /** A change of a service on its page. */
  changeService(change: string, body: object, accept: readonly string[]): Promise<Reply> {
    return this.#reply(`console: ${change} ${JSON.stringify(body)}, accepting [${accept}]`, () =>
      this.#call(`/console/service/${change}`, { ...body, accept: accept.join(",") }),
    );
  }

  rollBack(to: number, accept: readonly string[]): Promise<Reply> {
    return this.#reply(`console: roll back to ${to}, accepting [${accept}]`, async () => {
      const [path, body] = ["/console/release/rollback", { stack: "shop", to }];
      const { diff, questions } = await this.#call<PreviewJson>(path, body);
      cancelUnlessAccepted(questions, accept);
      await this.#call(path, { ...body, diff, accept: accept.join(",") });
    });
  }

  undo(number: number): Promise<Reply> {
    return this.#reply(`console: undo release ${number}`, () =>
      this.#call("/console/release/undo", { stack: "shop", number }),
    );
  }

  /** Edits the stack's files in the editor, previews them, and deploys them. */
  async deployDraft(
    edit: (files: readonly StackSourceJson[]) => StackSourceJson[],
    accept: readonly string[],
  ): Promise<Reply> {
    const name = "shop";
    const { files, base } = await this.#call<StackFilesJson>("/console/stack/files", { name });
    const draft = { name, base, sources: edit(files), variables: "" };
    const texts = draft.sources.map(({ text }) => text);
    return await this.#reply(`console: deploy ${texts}, accepting [${accept}]`, async () => {
      const { errors, plan, questions } = await this.#call<StackPreviewJson>(
        "/console/stack/preview",
        draft,
      );
      assert.deepEqual(errors, [], `a sound draft has errors: ${JSON.stringify(errors)}`);
      cancelUnlessAccepted(questions, accept);
      const send = (line: Buffer) => this.#story.push(String(line).trimEnd());
      const socket = Object.assign(new EventEmitter(), { send }) as unknown as WebSocket;
      const deploy = must(socketRoutes["/console/stack/deploy"], "the route");
      const deployed = deploy({ ...this.#request(), query: new URLSearchParams(), socket });
      socket.emit(
        "message",
        JSON.stringify({ ...draft, diff: plan?.diff, accept: accept.join(",") }),
      );
      await deployed;
    });
  }

  async #call<T>(path: string, body: unknown): Promise<T> {
    const route = must(jsonRoutes[path], `the route ${path}`);
    return (await route({ ...this.#request(), body }).catch((error: unknown) => {
      if (!(error instanceof GuardRefusal)) throw error;
      const { status, message, Findings } = errorResponseOf(error);
      throw new ApiError(status, message, undefined, Findings);
    })) as T;
  }

  #request() {
    const [client, signal] = [this.#ground.leader, this.#signal];
    const now = () => this.#ground.clock.now();
    return { client, signal, session: { ...requestSession(client, signal), now } };
  }

  async #reply(
    title: string,
    send: () => Promise<unknown>,
    namesOf = ({ findings }: ApiError) => findings.flatMap(({ Name }) => Name ?? []),
  ): Promise<Reply> {
    this.#story.push(title);
    try {
      await send();
      return { hasFailed: false, text: "", names: [] };
    } catch (error) {
      if (!(error instanceof ApiError)) throw error;
      this.#story.push(error.message);
      const names = error.status === 409 ? namesOf(error) : [];
      return { hasFailed: true, text: error.message, names };
    }
  }
}

// The user of the console cancels a dialog that asks for more than `accept`.
function cancelUnlessAccepted(
  questions: readonly GuardFindingJson[] = [],
  accept: readonly string[],
): void {
  const open = questions.filter(({ Name = "" }) => !accept.includes(Name));
  if (open.length > 0)
    throw new ApiError(409, open.map(({ Text }) => Text).join("\n"), undefined, open);
}
