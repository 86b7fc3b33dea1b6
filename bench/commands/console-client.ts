import { once } from "node:events";
import { WebSocket } from "ws";
import type { StackFilesJson, StackPreviewJson } from "../../src/api/wire/console-stack.ts";
import type { ServiceJson } from "../../src/api/wire/service.ts";

/** Makes the requests of the console's pages. */
export class ConsoleClient {
  readonly #origin: string;
  #token = "";

  private constructor(origin: string) {
    this.#origin = origin;
  }

  /** Signs in with an address that `skep dashboard` has printed. */
  static async signIn(address: string): Promise<ConsoleClient> {
    const { origin, hash } = new URL(address);
    const client = new ConsoleClient(origin);
    client.#token = await client.post<string>("/console/login", hash.replace("#key=", ""));
    return client;
  }

  /** Reads a path of the daemon's API. */
  get(path: string): Promise<string> {
    return this.#request("GET", `/api${path}`);
  }

  async post<T>(path: string, body: unknown): Promise<T> {
    return JSON.parse(await this.#request("POST", path, JSON.stringify(body)));
  }

  async firstMessage(path: string): Promise<void> {
    const socket = new WebSocket(this.#origin + path, ["skep", this.#token], {
      origin: this.#origin,
    });
    await once(socket, "message");
    socket.close();
  }

  /** Opens the stack in the editor, and previews it. */
  async previewStack(name: string): Promise<void> {
    const { base, files } = await this.post<StackFilesJson>("/console/stack/files", { name });
    const draft = { name, base, sources: files, variables: "" };
    const { errors } = await this.post<StackPreviewJson>("/console/stack/preview", draft);
    if (errors.length > 0) throw new Error(`the preview has failed: ${errors[0]?.message}`);
  }

  async doubleReplicas(service: string): Promise<void> {
    const { ID, Spec }: ServiceJson = JSON.parse(await this.get(`/services/${service}`));
    const replicas = 2 * (Spec.Mode?.Replicated?.Replicas ?? 0);
    await this.post("/console/service/scale", { id: ID, replicas });
  }

  async #request(method: string, path: string, body?: string): Promise<string> {
    const headers = {
      authorization: `Bearer ${this.#token}`,
      origin: this.#origin,
      "content-type": "application/json",
    };
    const response = await fetch(this.#origin + path, { method, headers, body: body ?? null });
    const text = await response.text();
    if (!response.ok) throw new Error(`${method} ${path}: ${response.status} ${text}`);
    return text;
  }
}
