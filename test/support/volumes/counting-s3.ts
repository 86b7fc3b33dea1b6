import { once } from "node:events";
import { createServer, type IncomingMessage, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { buffer } from "node:stream/consumers";

/** As much of S3 as restic needs, in memory and on loopback. It has one bucket, and accepts any signature. */
export class CountingS3 {
  /** The method and address of each request. */
  readonly requests: string[] = [];
  readonly objects = new Map<string, Buffer>();
  readonly #server = createServer((request, answer) => {
    this.requests.push(`${request.method} ${request.url}`);
    this.#answer(request, answer).catch(() => answer.destroy());
  });

  /** Resolves with the location of a repository. */
  async start(): Promise<string> {
    await once(this.#server.listen(0, "127.0.0.1"), "listening");
    return `s3:http://127.0.0.1:${(this.#server.address() as AddressInfo).port}/bucket`;
  }

  stop(): void {
    this.#server.close().closeAllConnections();
  }

  async #answer(request: IncomingMessage, answer: ServerResponse): Promise<unknown> {
    const { pathname, searchParams } = new URL(request.url ?? "", "http://127.0.0.1");
    const key = pathname.slice("/bucket/".length);
    answer.setHeader("etag", '"0"').setHeader("last-modified", new Date(0).toUTCString());
    if (searchParams.has("location")) return answer.end("<LocationConstraint/>");
    if (key === "") return answer.end(this.#listing(searchParams.get("prefix") ?? ""));
    if (request.method === "PUT") {
      this.objects.set(key, withoutSignatures(await buffer(request)));
      return answer.end();
    }
    if (request.method === "DELETE") {
      this.objects.delete(key);
      return answer.writeHead(204).end();
    }
    const data = this.objects.get(key);
    if (!data) return answer.writeHead(404).end("<Error><Code>NoSuchKey</Code></Error>");
    const [range, from = 0, to] = /(\d+)-(\d*)/.exec(request.headers.range ?? "") ?? [];
    const part = data.subarray(Number(from), to ? Number(to) + 1 : undefined);
    return answer.writeHead(range ? 206 : 200, { "content-length": part.length }).end(part);
  }

  #listing(prefix: string): string {
    const entries = [...this.objects]
      .filter(([key]) => key.startsWith(prefix))
      .map(([key, { length }]) => `<Contents><Key>${key}</Key><Size>${length}</Size></Contents>`);
    return `<ListBucketResult>${entries.join("")}</ListBucketResult>`;
  }
}

// Without TLS, each chunk of an upload begins with a line that has its size and signature.
function withoutSignatures(body: Buffer): Buffer {
  const chunks: Buffer[] = [];
  for (let at = 0; ;) {
    const start = body.indexOf("\r\n", at) + 2;
    const size = Number.parseInt(body.toString("latin1", at, start), 16);
    if (!size) return Buffer.concat(chunks);
    chunks.push(body.subarray(start, start + size));
    at = start + size + 2;
  }
}
