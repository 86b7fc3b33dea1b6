import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { createServer, type IncomingMessage, type Server, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { gzipSync } from "node:zlib";
import { packTar, sha256, testImageConfig } from "./test-image.ts";

/** Returns a true value if it has answered the request itself. */
export type Interception = (incoming: IncomingMessage, answer: ServerResponse) => unknown;

/** The documents and the layer of one image with an index. Its layer has some 300 kB. */
export async function mockImage() {
  const tar = await packTar([{ name: "file", content: randomBytes(300_000) }]);
  const layer = gzipSync(tar);
  const json = (value: object) => Buffer.from(JSON.stringify(value));
  const describe = (bytes: Buffer) => ({ digest: sha256(bytes), size: bytes.length });
  const config = json(testImageConfig({}, [sha256(tar)]));
  const manifest = json({ config: describe(config), layers: [describe(layer)] });
  const platform = { os: "linux", architecture: process.arch === "x64" ? "amd64" : process.arch };
  const index = json({ manifests: [{ ...describe(manifest), platform }] });
  return { id: sha256(config), layer, config, manifest, index };
}

export type MockImage = Awaited<ReturnType<typeof mockImage>>;

/** A registry on loopback that has one image under every name with the tag "1", and discards uploads. */
export class MockRegistry {
  /** Each request for content, as "METHOD manifests" or "METHOD blobs". */
  readonly requests: string[] = [];
  image: MockImage;
  readonly server: Server;

  constructor(image: MockImage, intercept: Interception = () => false) {
    this.image = image;
    this.server = createServer((incoming, answer) => {
      const kind = /\/(manifests|blobs)\//.exec(incoming.url ?? "")?.[1];
      if (kind !== undefined) this.requests.push(`${incoming.method} ${kind}`);
      if (incoming.url === "/v2/" || !intercept(incoming, answer)) this.#answer(incoming, answer);
    });
  }

  /** Resolves with "127.0.0.1:PORT". */
  async listen(port = 0): Promise<string> {
    await once(this.server.listen(port, "127.0.0.1"), "listening");
    return `127.0.0.1:${(this.server.address() as AddressInfo).port}`;
  }

  close(): void {
    this.server.close();
    this.server.closeAllConnections();
  }

  #answer(incoming: IncomingMessage, answer: ServerResponse): void {
    const { url = "", method, headers } = incoming;
    if (method !== "GET" && method !== "HEAD") {
      incoming.resume().on("end", () => answer.writeHead(201, { location: url }).end());
      return;
    }
    const { index, manifest, config, layer } = this.image;
    const found = url.endsWith("/1")
      ? index
      : [index, manifest, config, layer].find((bytes) => url.endsWith(sha256(bytes)));
    if (found === undefined) {
      answer.writeHead(404).end('{"errors":[{"message":"manifest unknown"}]}');
      return;
    }
    const from = Number(/\d+/.exec(headers.range ?? "")?.[0] ?? 0);
    if (from > 0) {
      answer.writeHead(206, {
        "content-range": `bytes ${from}-${found.length - 1}/${found.length}`,
      });
    } else answer.writeHead(200, { "docker-content-digest": sha256(found) });
    answer.end(found.subarray(from));
  }
}
