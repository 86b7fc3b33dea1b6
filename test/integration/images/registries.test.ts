import assert from "node:assert/strict";
import { mkdtempSync, readdirSync, writeFileSync } from "node:fs";
import type { IncomingMessage, RequestListener } from "node:http";
import { connect, type Socket } from "node:net";
import { join } from "node:path";
import { pipeline, Readable } from "node:stream";
import { fileURLToPath } from "node:url";
import { gzipSync } from "node:zlib";
import { must } from "../../../src/base/assert.ts";
import { systemClock } from "../../../src/base/clock.ts";
import { silentLogger } from "../../../src/base/log.ts";
import { ImageStore } from "../../../src/image/image-store.ts";
import { pushImages } from "../../../src/image/push/push-image.ts";
import type { RegistryDeps } from "../../../src/image/registry/registry-settings.ts";
import type { RegistryAuth } from "../../../src/model/images/registry-auth.ts";
import { createHosts, type TestNetwork } from "../../support/cluster/test-hosts.ts";
import {
  buildSmallImage,
  packTar,
  sha256,
  testImageConfig,
} from "../../support/images/test-image.ts";
import { basic, TestRegistry } from "../../support/images/test-registry.ts";

const ann = { username: "ann", password: "right", identityToken: "", serverAddress: "" };

describe("registries behind other servers", function () {
  this.timeout(120_000);
  let network: TestNetwork;
  let registry: TestRegistry;
  let folder = "";
  let imageId = "";
  let tls = { cert: "", key: "" };

  before(async () => {
    network = await createHosts(1);
    const host = must(network.hosts[0], "a host");
    folder = host.stateDir;
    registry = await TestRegistry.start(host, "test");
    tls = await registry.certificate("DNS:registry.test,DNS:registry-1.docker.io");
    const { address } = await registry.serve();
    imageId = await push(`${address}/library/app:1`);
  });
  after(async () => {
    registry?.close();
    await network?.destroy();
  });

  function openStore(
    settings: Partial<RegistryDeps> = {},
    root = mkdtempSync(join(folder, "store")),
  ) {
    const registries = {
      insecureRegistries: [],
      certificateFolders: [join(folder, "certs.d")],
      ...settings,
    };
    return ImageStore.open({ root, log: silentLogger, clock: systemClock, ...registries });
  }

  async function push(
    name: string,
    auth?: RegistryAuth,
    settings?: Partial<RegistryDeps>,
  ): Promise<string> {
    const store = await openStore(settings);
    const [image] = await store.load(Readable.from([await buildSmallImage(name)]));
    await pushImages(store, name, { auth, onProgress: () => {} });
    return must(image, "an image").id;
  }

  async function pull(
    name: string,
    auth?: RegistryAuth,
    settings?: Partial<RegistryDeps>,
  ): Promise<void> {
    assert.equal((await (await openStore(settings)).pull(name, { auth })).id, imageId);
  }

  /** A proxy that leads every tunnel to one port on loopback, and every other request to the registry. */
  async function proxyTo(port: number) {
    const seen: string[] = [];
    const { address, server } = await registry.serve((incoming, answer) => {
      seen.push(incoming.url ?? "");
      registry.forward(incoming, answer);
    });
    server.on("connect", ({ url = "", headers }: IncomingMessage, socket: Socket) => {
      seen.push(url);
      socket.on("error", () => {});
      if (headers["proxy-authorization"] !== basic("me:p@ss"))
        return void socket.end("HTTP/1.1 407 Login\r\n\r\n");
      socket.write("HTTP/1.1 200 OK\r\n\r\n");
      pipeline(socket, connect(port, "127.0.0.1"), socket, () => {});
    });
    const url = `http://me:p%40ss@${address}`;
    return { seen, address, proxies: { httpProxy: url, httpsProxy: url, noProxy: "" } };
  }

  it("accepts any certificate, and HTTP, on loopback and for names that resolve there", async () => {
    for (const { address, port } of [
      await registry.serve(undefined, tls),
      await registry.serve(),
    ]) {
      await pull(`${address}/library/app:1`);
      await pull(`other.test:${port}/library/app:1`, undefined, {
        resolve: async () => ["127.0.0.1"],
      });
    }
  });

  it("reaches a distant registry with addresses of both families, without a route for IPv6", async () => {
    const main = fileURLToPath(
      new URL("../../support/images/distant-pull-main.js", import.meta.url),
    );
    const host = must(network.hosts[0], "a host");
    assert.equal(await host.exec([process.execPath, main, join(folder, "distant")]), "pulled");
  });

  it("verifies certificates through a proxy, with those of certs.d", async () => {
    const { port } = await registry.serve(undefined, { ...tls, ca: tls.cert, requestCert: true });
    const { proxies, seen, address } = await proxyTo(port);
    const name = "registry.test/library/app:1";
    registry.addToCertsFolder("wrong.test", "ca.crt", tls.cert);
    registry.addToCertsFolder("broken.test", "ca.crt", "text");
    await Promise.all([
      assert.rejects(
        pull(name, undefined, { proxies }),
        /self.signed.*certs\.d\/registry\.test\/ca\.crt/,
      ),
      assert.rejects(pull("wrong.test/app", undefined, { proxies }), /does not match/),
      assert.rejects(pull("broken.test/app", undefined, { proxies }), /broken\.test\/ca\.crt/),
      assert.rejects(
        pull(name, undefined, { proxies: { ...proxies, httpsProxy: address } }),
        /the proxy answered 407/,
      ),
    ]);
    registry.addToCertsFolder("registry.test", "ca.crt", tls.cert);
    registry.addToCertsFolder("registry.test", "client.cert", tls.cert);
    await assert.rejects(pull(name, undefined, { proxies }), /client\.key/);
    registry.addToCertsFolder("registry.test", "client.key", tls.key);
    await push("registry.test/proxied:1", undefined, { proxies });
    await pull("registry.test/proxied:1", undefined, { proxies });
    assert.ok(seen.includes("registry.test:443"));
  });

  it("falls back to HTTP through a proxy only for an insecure registry", async () => {
    const { proxies, seen } = await proxyTo((await registry.serve()).port);
    const name = "plain.test/library/app:1";
    await assert.rejects(pull(name, undefined, { proxies }), /HTTP response to HTTPS client/);
    await pull(name, undefined, { proxies, insecureRegistries: ["plain.test"] });
    assert.ok(seen.includes("http://plain.test/v2/library/app/manifests/1"));
  });

  it("asks mirrors in order and without credentials, and then Docker Hub", async () => {
    const { proxies, seen } = await proxyTo((await registry.serve(undefined, tls)).port);
    const logins: unknown[] = [];
    const closed = await registry.serve(({ headers }, answer) => {
      logins.push(headers.authorization);
      answer.writeHead(401, { "www-authenticate": "Basic" }).end();
    });
    const mirrors = [closed, await registry.serve()].map(({ address }) => `http://${address}/`);
    await pull("app:1", ann, { proxies, mirrors });
    assert.deepEqual([logins, seen.length], [[undefined, undefined], 0]);
    const trusted = join(folder, "trusted.pem");
    writeFileSync(trusted, tls.cert);
    await pull("app:1", ann, { proxies, mirrors: mirrors.slice(0, 1), authorityFiles: [trusted] });
    assert.equal(seen[0], "registry-1.docker.io:443");
  });

  it("copes with two challenges, a token server that redirects, and a token that expires in an upload", async () => {
    let token = "first";
    const { address } = await registry.serve((incoming, answer) => {
      const { url = "", headers, method } = incoming;
      if (method === "PATCH") token = "second";
      if (url.startsWith("/old"))
        answer.writeHead(302, { location: url.replace("old", "token") }).end();
      else if (url.startsWith("/token")) {
        const isAnn = headers.authorization === basic("ann:right");
        answer.writeHead(isAnn || headers.authorization === undefined ? 200 : 401);
        answer.end(
          JSON.stringify({
            token: "",
            access_token: isAnn && url.includes("private") ? token : "none",
          }),
        );
      } else if (headers.authorization === `Bearer ${token}`) registry.forward(incoming, answer);
      else {
        answer
          .writeHead(401, {
            "www-authenticate": [
              `Bearer realm="http://${headers.host}/old"`,
              'Basic realm="Package API"',
            ],
          })
          .end();
      }
    });
    const name = `${address}/private:1`;
    await assert.rejects(push(name), /push access denied/);
    await push(name, ann);
    await pull(name, ann);
    await assert.rejects(pull(name, { ...ann, password: "wrong" }), /refused the credentials/);
    await assert.rejects(pull(`${address}/privte`, ann), {
      code: "NOT_FOUND",
      message: /^pull access denied for \S+privte, repository does not exist or may require login/,
    });
    await assert.rejects(
      pull(`${address}/private:2`, ann),
      /manifest for \S+:2 not found: manifest unknown/,
    );
  });

  it("gives no credentials to the target of a redirect, nor to its token server", async () => {
    const logins: unknown[] = [];
    const other = await registry.serve(({ headers }, answer) => {
      logins.push(headers.authorization);
      answer.writeHead(401, { "www-authenticate": `Bearer realm="http://${headers.host}/"` }).end();
    });
    const { address } = await registry.serve((_, answer) =>
      answer.writeHead(307, { location: `http://${other.address}/` }).end(),
    );
    await assert.rejects(pull(`${address}/app`, ann), /401/);
    assert.deepEqual(new Set(logins), new Set([undefined]));
  });

  it("repeats an upload that broke, and refuses a wrong digest for a push", async () => {
    let uploads = 0;
    const { address } = await registry.serve((incoming, answer) => {
      if (incoming.method === "PATCH" && ++uploads === 2) return void answer.destroy();
      if (incoming.url?.endsWith("/lie")) answer.setHeader("docker-content-digest", imageId);
      registry.forward(incoming, answer);
    });
    await push(`${address}/again:1`);
    assert.equal(uploads, 3);
    await assert.rejects(push(`${address}/again:lie`), /the registry reports the digest/);
  });

  it("keeps nothing from a registry that lies about digests or sizes", async () => {
    const layer = await packTar([{ name: "file", content: "text" }]);
    const config = Buffer.from(JSON.stringify(testImageConfig({}, [sha256(layer)])));
    const [blob, other] = [gzipSync(layer), gzipSync(await packTar([{ name: "other" }]))];
    const describe = (bytes: Buffer) => ({ digest: sha256(bytes), size: bytes.length });
    const lies = [
      { layer: { ...describe(blob), size: 10 }, sent: blob, want: /more than 10 bytes/ },
      { layer: { ...describe(blob), size: 9999 }, sent: blob, want: /expected 9999/ },
      { layer: describe(blob), sent: Buffer.alloc(blob.length), want: /layer \S+ arrived damaged/ },
      { layer: describe(other), sent: other, want: /layer \S+ is damaged/ },
      { layer: { ...describe(layer), size: 1 }, sent: layer, want: /expected 1$/ },
      { layer: describe(blob), sent: blob, claimed: sha256(blob), want: /reports the digest/ },
    ];
    await Promise.all(
      lies.map(async (lie) => {
        const manifest = JSON.stringify({ config: describe(config), layers: [lie.layer] });
        const liar: RequestListener = ({ url = "" }, answer) => {
          if (url.includes("/manifests/"))
            answer.setHeader("docker-content-digest", lie.claimed ?? "").end(manifest);
          else answer.end(url.endsWith(sha256(config)) ? config : lie.sent);
        };
        // The store has the true image, whose content the lie must not replace.
        const root = mkdtempSync(join(folder, "store"));
        const store = await openStore({}, root);
        await store.load(Readable.from([await buildSmallImage("true:1")]));
        const state = async () => {
          await store.collectGarbage();
          return [store.storedImages(), readdirSync(root, { recursive: true }).length];
        };
        const before = await state();
        await assert.rejects(store.pull(`${(await registry.serve(liar)).address}/app`), {
          code: "DATA_LOSS",
          message: lie.want,
        });
        assert.deepEqual(await state(), before);
      }),
    );
  });
});
