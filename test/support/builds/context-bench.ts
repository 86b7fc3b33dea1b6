import { chmodSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { systemClock } from "../../../src/base/clock.ts";
import { silentLogger } from "../../../src/base/log.ts";
import { systemRandom } from "../../../src/base/random.ts";
import { BuildKitApi } from "../../../src/builder/buildkit/buildkit-api.ts";
import { BuildInputs } from "../../../src/builder/context/build-inputs.ts";
import { ContextCache } from "../../../src/builder/context/context-cache.ts";
import { ApiClient } from "../../../src/client/connection/client.ts";
import { buildSessions } from "../../../src/daemon/api/build-sessions.ts";
import { LayerThread } from "../../../src/image/layers/layer-thread.ts";
import type {
  BuildCaller,
  Builder,
  BuildRequest,
  BuildSource,
} from "../../../src/model/images/build-request.ts";
import { type BuildCall, sendBuild } from "../../../src/operations/build/send-build.ts";
import type { AuditEntry } from "../../../src/rest/access/audit.ts";
import { RestApp } from "../../../src/rest/app.ts";
import { RestServer } from "../../../src/rest/server.ts";
import { FakeBackend } from "../fakes/fake-backend.ts";

type Work = (inputs: BuildInputs, request: BuildRequest, caller: BuildCaller) => Promise<unknown>;

/** The real API and kept contexts in front of a builder that only runs `work`. */
export class ContextBench {
  readonly folder = mkdtempSync(join(tmpdir(), "skep-contexts-"));
  readonly socket = join(this.folder, "api");
  readonly audited: AuditEntry[] = [];
  readonly requests: BuildRequest[] = [];
  /** The names of the files whose content clients have sent. */
  readonly sent: string[] = [];
  readonly server: RestServer;
  readonly backend;
  readonly #thread = new LayerThread(0);
  kept = this.reopened();
  work: Work = async () => {};
  /** Replaces the user of each build. */
  user = "";

  constructor() {
    const clock = systemClock;
    const { cluster, node } = new FakeBackend({ clock, random: systemRandom });
    const builder: Builder = { ...node.builder, build: (...args) => this.#build(...args) };
    const swarm = { member: () => undefined, state: node.swarmState };
    this.backend = {
      cluster,
      node: {
        ...node,
        builder,
        buildKit: new BuildKitApi(builder, "amd64", clock),
        buildSessions: buildSessions(builder, { swarm, hostname: "bench", clock }),
      },
    };
    const audit = (entry: AuditEntry) => void this.audited.push(entry);
    const deps = { clock, log: silentLogger, audit };
    const app = new RestApp({ ...deps, backend: this.backend, random: systemRandom });
    this.server = new RestServer({ ...deps, app });
  }

  static async start(): Promise<ContextBench> {
    const bench = new ContextBench();
    await bench.server.listen({ kind: "unix", path: bench.socket });
    return bench;
  }

  async stop(): Promise<void> {
    await this.server.stop(0);
    rmSync(this.folder, { recursive: true });
  }

  /** The contexts as the next daemon finds them. */
  reopened(): ContextCache {
    return new ContextCache({
      folder: join(this.folder, "kept"),
      thread: this.#thread,
      clock: systemClock,
    });
  }

  /** Writes files into a folder, and returns its path. A text such as "-> target" makes a link. */
  write(name: string, files: Readonly<Record<string, string>>): string {
    const root = join(this.folder, name);
    for (const [file, text] of Object.entries(files)) {
      const path = join(root, file);
      mkdirSync(dirname(path), { recursive: true });
      if (text.startsWith("-> ")) symlinkSync(text.slice(3), path);
      else {
        writeFileSync(path, text);
        chmodSync(path, text.startsWith("#!") ? 0o755 : 0o644);
      }
    }
    return root;
  }

  /** Builds as `skep` does. */
  async build(
    directory: string,
    call: Partial<BuildCall> = {},
    interrupted = new AbortController().signal,
  ) {
    const usual = {
      query: new URLSearchParams({ dockerfile: ".skep.Dockerfile" }),
      headers: {},
      dockerfile: Buffer.from("FROM scratch"),
      dockerfilePath: undefined,
      contexts: new Map(),
      ssh: [],
    };
    const client = new ApiClient(`unix://${this.socket}`);
    return await sendBuild({ client, interrupted }, { ...usual, directory, ...call }, () => {});
  }

  async #build(request: BuildRequest, source: BuildSource, caller: BuildCaller): Promise<string> {
    this.requests.push(request);
    const cwd = mkdtempSync(join(this.folder, "build-"));
    const folder: BuildSource["folder"] = async (...args) => {
      const offered = await source.folder(...args);
      const read = offered.read.bind(offered);
      offered.read = (files) => {
        this.sent.push(...files.map(({ name }) => name));
        return read(files);
      };
      return offered;
    };
    const deps = { cwd, runFolder: cwd, thread: this.#thread, contextCache: this.kept };
    const inputs = await BuildInputs.open(
      { ...request, user: this.user },
      { ...source, folder },
      deps,
    );
    try {
      await this.work(inputs, request, caller);
      return "sha256:built";
    } finally {
      await inputs.close();
    }
  }
}
