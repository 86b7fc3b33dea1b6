import assert from "node:assert/strict";
import type { Readable } from "node:stream";
import { buffer } from "node:stream/consumers";
import { ApiClient } from "../../../src/client/connection/client.ts";
import type { TestDaemon } from "../cluster/test-daemon.ts";

/** Runs containers of the default test image by calls of the API. Methods reject with the daemon's error. */
export class ContainerClient {
  readonly api: ApiClient;

  constructor(daemon: TestDaemon) {
    this.api = new ApiClient(`unix://${daemon.socket}`);
  }

  /** Creates a container that sleeps, and has no network unless `host` names one. */
  async create(name: string, host: object = {}, config: object = {}): Promise<void> {
    const body = {
      Image: "skep-test",
      Cmd: ["sleep", "600"],
      ...config,
      HostConfig: { NetworkMode: "none", ...host },
    };
    await this.api.post("/containers/create", { query: { name }, body });
  }

  /** Creates and starts a container. */
  async run(name: string, host: object = {}, config: object = {}): Promise<void> {
    await this.create(name, host, config);
    await this.post(name, "start");
  }

  async post(name: string, action: string, body: object = {}): Promise<void> {
    await this.api.post(`/containers/${name}/${action}`, { body });
  }

  async inspect(
    name: string,
  ): Promise<
    Record<"HostConfig" | "Config" | "State" | "NetworkSettings", Record<string, unknown>>
  > {
    return await this.api.get(`/containers/${name}/json`);
  }

  /** Starts a script in a container. `create` and `start` are added to the bodies of the two calls. */
  async exec(
    name: string,
    script: string,
    create: object = {},
    start: object = {},
  ): Promise<{ id: string; input: NodeJS.WritableStream; output: Readable }> {
    const body = { Cmd: ["sh", "-c", script], AttachStdout: true, AttachStderr: true, ...create };
    const { Id } = await this.api.post<{ Id: string }>(`/containers/${name}/exec`, { body });
    return { id: Id, ...(await this.api.hijack(`/exec/${Id}/start`, start)) };
  }

  /** Runs a script in a container, and resolves with its trimmed output and errors, which must be multiplexed. */
  async sh(name: string, script: string, create: object = {}): Promise<string> {
    const { input, output } = await this.exec(name, `exec 2>&1; ${script}`, create);
    input.end();
    let text = "";
    for (let rest = await buffer(output); rest.length > 0;) {
      assert.ok(rest[0] === 1 || rest[0] === 2, `not a frame: ${rest}`);
      const end = 8 + rest.readUInt32BE(4);
      text += rest.subarray(8, end);
      rest = rest.subarray(end);
    }
    return text.trim();
  }
}
