import assert from "node:assert/strict";
import { once } from "node:events";
import { WebSocket } from "ws";
import type { ConsoleMessageJson, PreviewJson } from "../../../../src/api/wire/console.ts";
import type {
  StackDraftJson,
  StackFilesJson,
  StackPreviewJson,
} from "../../../../src/api/wire/console-stack.ts";
import type { GuardFindingJson } from "../../../../src/api/wire/guard.ts";
import { must } from "../../../../src/base/assert.ts";
import { ConsoleServer } from "../../../../src/console/server/server.ts";
import type { SimGround } from "../ground.ts";
import type { Client, Outcome, Request } from "./client.ts";
import { composeFile, stack } from "./project.ts";

/** An error of the console's server. */
interface Failure {
  readonly message: string;
  readonly Findings?: readonly GuardFindingJson[];
}

/**
 * Sends the requests of the console's pages to a real server on loopback. Where a page would insist on answers, it
 * sends the request without them, so that the server must refuse.
 */
export class ConsoleClient implements Client {
  readonly #ground: SimGround;
  readonly #story: string[];
  readonly #server: ConsoleServer;
  #token = "";
  #warnings: string[] = [];

  constructor(ground: SimGround, story: string[]) {
    [this.#ground, this.#story] = [ground, story];
    this.#server = new ConsoleServer(ground.leader, new Map());
  }

  async send(request: Request, accept: readonly string[]): Promise<Outcome> {
    if (this.#token === "") await this.#logIn();
    this.#warnings = [];
    const {
      hasFailed,
      message,
      Findings = [],
    } = await this.#perform(request, accept.join(",")).then(
      () => ({ hasFailed: false, message: "", Findings: [] }),
      (error: unknown) => {
        if (!(error instanceof Refusal)) throw error;
        return { hasFailed: true, ...error.failure };
      },
    );
    return {
      hasFailed,
      findings: Findings.map(({ Name = "" }) => Name),
      warnings: [...this.#warnings, ...Findings.map(textOf)],
      error: Findings.length > 0 ? "" : message,
    };
  }

  close(): void {
    this.#server.close();
  }

  async #logIn(): Promise<void> {
    await this.#server.listen(0);
    const key = new URL(this.#server.newAddress()).hash.replace("#key=", "");
    const response = await fetch(`${this.#origin}/console/login`, {
      method: "POST",
      body: JSON.stringify(key),
    });
    this.#token = (await response.json()) as string;
  }

  get #origin(): string {
    return `http://127.0.0.1:${this.#server.port}`;
  }

  async #perform(request: Request, accept: string): Promise<unknown> {
    switch (request.kind) {
      case "deploy":
        return await this.#deploy(request.text, accept);
      case "rollback":
        return await this.#previewAndRun("release/rollback", { stack, to: request.to }, accept);
      case "scale":
        return await this.#post("service/scale", {
          id: request.service,
          replicas: request.replicas,
          accept,
        });
      case "image":
        return await this.#post("service/image", {
          id: request.service,
          image: request.image,
          accept,
        });
      case "restart":
        return await this.#post("service/restart", { id: request.service, accept });
      case "service rollback":
        return await this.#post("service/rollback", { id: request.service, accept });
      case "drain":
        return await this.#previewAndRun("node/drain", { id: request.node }, accept);
      case "activate":
        return await this.#post("node/update", {
          id: request.node,
          availability: "active",
          accept,
        });
      case "remove":
        return await this.#post("stack/remove", { name: stack });
    }
  }

  async #previewAndRun(path: string, body: object, accept: string): Promise<void> {
    const { diff, messages, questions } = await this.#post<PreviewJson>(path, body);
    await this.#afterPreview(warningsIn(messages), questions, () =>
      this.#post(path, { ...body, diff, accept }),
    );
  }

  async #deploy(text: string, accept: string): Promise<void> {
    const isNew = (await this.#ground.leader.services.list()).length === 0;
    const { base, files } = isNew
      ? { base: "", files: [{ path: composeFile }] }
      : await this.#post<StackFilesJson>("stack/files", { name: stack });
    assert.deepEqual(
      files.map(({ path }) => path),
      [composeFile],
      "the editor opens other files",
    );
    const draft: StackDraftJson = {
      ...{ name: stack, base, sources: [{ path: composeFile, text }] },
      ...{ variables: "", files: {}, prune: false, withRegistryAuth: false },
    };
    const {
      errors,
      warnings,
      questions = [],
      plan,
    } = await this.#post<StackPreviewJson>("stack/preview", draft);
    const texts = warnings.map(({ message }) => message);
    if (errors.length > 0) {
      this.#warnings.push(...texts);
      throw new Refusal({ message: errors.map(({ message }) => message).join("\n") });
    }
    const { diff, hasChanges } = must(plan, "the plan of a sound draft");
    await this.#afterPreview(texts, questions, async () => {
      if (hasChanges) await this.#stream("stack/deploy", { ...draft, diff, accept });
    });
  }

  /** Runs an operation. It may ask, and unless it fails also warn of, only what its preview has shown. */
  async #afterPreview(
    warnings: readonly string[],
    questions: readonly GuardFindingJson[],
    run: () => Promise<unknown>,
  ): Promise<void> {
    const shown = [...warnings, ...questions.map(textOf)];
    const assertShown = (texts: readonly string[]) =>
      assert.deepEqual(
        texts.filter((text) => !shown.some((one) => one.startsWith(text))),
        [],
        "the preview has not shown everything",
      );
    this.#warnings.push(...shown);
    const count = this.#warnings.length;
    await run().catch((error: unknown) => {
      if (error instanceof Refusal) assertShown(error.failure.Findings?.map(textOf) ?? []);
      throw error;
    });
    assertShown(this.#warnings.slice(count).filter((text) => !stuckVolume.test(text)));
  }

  async #post<T>(path: string, body: object): Promise<T> {
    const response = await fetch(`${this.#origin}/console/${path}`, {
      method: "POST",
      headers: { Authorization: `Bearer ${this.#token}` },
      body: JSON.stringify(body),
    });
    const text = await response.text();
    this.#story.push(`POST ${path} ${summaryOf(body)}`, path === "stack/files" ? "…" : text);
    const answer = JSON.parse(text || "{}") as T & Failure & { Messages?: ConsoleMessageJson[] };
    this.#warnings.push(...warningsIn(answer.Messages));
    if (!response.ok) throw new Refusal(answer);
    return answer;
  }

  async #stream(path: string, body: object): Promise<void> {
    const origin = this.#origin;
    const socket = new WebSocket(`${origin}/console/${path}`, ["skep", this.#token], { origin });
    let failure: Failure | undefined;
    socket.on("message", (data, isBinary) => {
      const text = String(data).trimEnd();
      this.#story.push(text);
      if (!isBinary) failure = JSON.parse(text);
      else if (text.startsWith(warningPrefix))
        this.#warnings.push(text.slice(warningPrefix.length));
    });
    await once(socket, "open");
    this.#story.push(`WebSocket ${path} ${summaryOf(body)}`);
    socket.send(JSON.stringify(body));
    await once(socket, "close");
    if (failure) throw new Refusal(failure);
  }
}

const warningPrefix = "WARNING: ";
/** The leader cannot forecast this, so the CLI and the console both say it only after the drain has begun. */
const stuckVolume = /^volume \S+ is on node \S+ and must move, but no node can take it/;

class Refusal extends Error {
  readonly failure: Failure;

  constructor(failure: Failure) {
    super(failure.message);
    this.failure = failure;
  }
}

function textOf({ Text, Advice }: GuardFindingJson): string {
  return Advice === "" ? Text : `${Text}; ${Advice}`;
}

function warningsIn(messages: readonly ConsoleMessageJson[] = []): string[] {
  return messages.filter(({ kind }) => kind === "warning").map(({ text }) => text);
}

function summaryOf(body: object): string {
  return JSON.stringify({ ...body, sources: undefined, diff: undefined });
}
