import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { copyFileSync, existsSync, mkdirSync, readFileSync } from "node:fs";
import { type ClientRequest, type IncomingHttpHeaders, request } from "node:http";
import type { Socket } from "node:net";
import { join } from "node:path";
import { connect as connectTls } from "node:tls";
import { fileURLToPath } from "node:url";
import type { TestDaemon } from "../cluster/test-daemon.ts";
import { proxyFolderOf, type TestHost } from "../cluster/test-hosts.ts";
import type { TestImageOptions } from "../images/test-image.ts";
import { connectFrom } from "../networks/connect-from.ts";
import { until } from "../until.ts";

const answerMs = 30_000;

/** Runs `site-main.ts` if it has the mounts of `siteMounts`. It has no health check. */
export const siteImage: TestImageOptions = {
  tag: "skep-site:1",
  cmd: ["/node", "/shared/site.mjs"],
};

/** The flags that give a task this machine's Node and the program. The tasks note each POST in `folder`/posts. */
export function siteMounts(folder: string): string[] {
  mkdirSync(folder, { recursive: true });
  const program = join(folder, "site.mjs");
  if (!existsSync(program))
    copyFileSync(fileURLToPath(new URL("site-main.js", import.meta.url)), program);
  const libraries = ["/lib", "/lib64", "/usr/lib"].filter((path) => existsSync(path));
  return [
    `--mount=type=bind,source=${folder},target=/shared`,
    `--mount=type=bind,readonly,source=${process.execPath},target=/node`,
    ...libraries.map((path) => `--mount=type=bind,readonly,source=${path},target=${path}`),
  ];
}

export interface SiteAnswer {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly body: string;
}

export interface VisitOptions {
  readonly method?: string;
  readonly headers?: Readonly<Record<string, string>>;
  /** What is sent before the request, such as a header of the PROXY protocol. */
  readonly preface?: string;
}

/** A client on a test host, for which every host name leads to one node. It accepts any certificate. */
export class SiteClient {
  readonly #from: TestHost;
  readonly #ip: string;

  constructor(from: TestHost, to: TestDaemon) {
    this.#from = from;
    this.#ip = to.host.ip;
  }

  connect(url: string, { preface = "", protocol = "http/1.1" } = {}): Socket {
    const { protocol: scheme, hostname: servername } = new URL(url);
    const socket = connectFrom(
      `/run/netns/${this.#from.name}`,
      this.#ip,
      scheme === "http:" ? 80 : 443,
    );
    if (preface !== "") socket.write(preface);
    if (scheme === "http:") return socket;
    return connectTls({ socket, servername, rejectUnauthorized: false, ALPNProtocols: [protocol] });
  }

  /** Begins a request on a new connection. The path is sent as it is written. */
  begin(url: string, { method = "GET", headers, preface = "" }: VisitOptions = {}): ClientRequest {
    const [, host = "", path = ""] = /^\w+:\/\/([^/]*)(.*)$/.exec(url) ?? [];
    const call = request({
      createConnection: () => this.connect(url, { preface }),
      method,
      path: path || "/",
      headers: { host, ...headers },
    });
    return call.setTimeout(answerMs, () => call.destroy(new Error(`no answer from ${url}`)));
  }

  async visit(url: string, options?: VisitOptions): Promise<SiteAnswer> {
    const [answer] = await once(this.begin(url, options).end(), "response");
    const body = Buffer.concat(await answer.toArray()).toString();
    return { status: answer.statusCode, headers: answer.headers, body };
  }

  /** Waits until the URL answers with this status. */
  async until(url: string, status = 200, options?: VisitOptions): Promise<SiteAnswer> {
    let last = "";
    const attempt = async () => {
      const answer = await this.visit(url, options).catch((error: Error) => error);
      last = answer instanceof Error ? answer.message : `${answer.status} ${answer.body}`;
      return !(answer instanceof Error) && answer.status === status && answer;
    };
    return await until(`${status} from ${url}`, 90_000, attempt, 100).catch((error: Error) => {
      throw new Error(`${error.message}; the last answer was: ${last}`);
    });
  }

  /** Opens a websocket. The result's `echo` rejects if it no longer carries data. */
  async websocket(url: string): Promise<{ echo(): Promise<void>; close(): void }> {
    const headers = {
      connection: "Upgrade",
      upgrade: "websocket",
      "sec-websocket-version": "13",
      "sec-websocket-key": randomBytes(16).toString("base64"),
    };
    const socket: Socket = (await once(this.begin(url, { headers }).end(), "upgrade"))[1];
    socket.setTimeout(0).on("error", () => {});
    return {
      async echo() {
        socket.write("ping");
        await once(socket, "data", { signal: AbortSignal.timeout(answerMs) });
      },
      close: () => socket.destroy(),
    };
  }
}

/** The ids of a node's HAProxy: its master first, then its workers. Empty if it runs none. */
export function proxyPids({ host }: TestDaemon): number[] {
  try {
    const { pid } = JSON.parse(readFileSync(join(proxyFolderOf(host), "master"), "utf8"));
    const children = readFileSync(`/proc/${pid}/task/${pid}/children`, "utf8");
    return [pid, ...(children.match(/\d+/g) ?? []).map(Number)];
  } catch {
    return [];
  }
}
