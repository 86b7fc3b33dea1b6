import assert from "node:assert/strict";
import { CertificateLeader } from "../../../../../support/certificates/certificate-leader.ts";
import { dayMs, OutsideCa } from "../../../../../support/certificates/site-certificates.ts";

const marked = { "skep.certificate": "true" };
const shop = "shop.example.com";

describe("certificates in secrets", () => {
  const ca = new OutsideCa();
  let leader: CertificateLeader;
  beforeEach(() => {
    leader = new CertificateLeader();
    leader.route(shop, "shop");
  });
  afterEach(() => leader.stop());

  function pem(name: string, days = 90): Buffer {
    const nowMs = leader.memory.clock.now();
    const pair = ca.issue({
      names: [name],
      fromMs: nowMs - 9 * dayMs,
      untilMs: nowMs + days * dayMs,
    });
    return Buffer.from(pair.cert + pair.key);
  }

  const create = (name: string, data: Buffer, labels: Record<string, string> = marked) =>
    leader.control.createSecret({ spec: { annotations: { name, labels }, data } });

  /** Without data, only the labels change. */
  async function update(name: string, data?: Buffer, labels: Record<string, string> = marked) {
    const { secret } = await leader.control.getSecret({ ref: name });
    const spec = { annotations: { name, labels }, data: data ?? Buffer.alloc(0) };
    const version = secret?.meta?.version ?? null;
    await leader.control.updateSecret({
      secretId: name,
      version,
      spec,
      ...(data && { content: {} }),
    });
  }

  async function issuerOf(host: string, afterMs = 0): Promise<string> {
    await leader.memory.clock.run(afterMs);
    return leader.state(host).issuerName || "cluster";
  }

  it("serve the hosts that they name, with their latest content", async () => {
    const others = ["*.example.com", "example.com"];
    for (const host of others) leader.route(host);
    await create("wild", pem("*.example.com"));
    const issuers = [await issuerOf(shop), ...others.map((host) => leader.state(host).issuerName)];
    assert.deepEqual(issuers, ["wild", "wild", ""]);
    const shorter = pem("*.example.com", 30);
    await update("wild", shorter);
    await issuerOf(shop);
    const { chain = "", key = "" } = leader.certificate(shop)?.served ?? {};
    assert.equal(chain + key, shorter.toString());
  });

  it("serve only their own stack, and only with the label", async () => {
    const ofStack = (stack: string) => ({ ...marked, "com.docker.stack.namespace": stack });
    await create("blog_tls", pem(shop), ofStack("blog"));
    await create("plain", pem(shop), {});
    await create("off", pem(shop), { "skep.certificate": "false" });
    assert.equal(await issuerOf(shop), "cluster");
    await create("shop_tls", pem(shop), ofStack("shop"));
    assert.equal(await issuerOf(shop), "shop_tls");
  });

  it("are checked however they get their content or label, and a refusal changes nothing", async () => {
    const unfit = Buffer.from(ca.issue({ names: [shop] }).cert + ca.issue({ names: [shop] }).key);
    await create("tls", pem(shop));
    await create("plain", unfit, {});
    const refusals = [
      [() => create("new", unfit), /^secret new: the certificate does not fit its key/],
      [() => update("tls", unfit), /^secret tls: the certificate does not fit its key/],
      [() => update("plain"), /^secret plain: the certificate does not fit its key/],
      [() => update("tls", pem(shop, -1)), /^secret tls: the certificate expired at /],
      [() => create("new", pem(shop), { "skep.certificate": "yes" }), /must be true or false/],
    ] as const;
    await issuerOf(shop);
    const { index } = leader.memory.store.view();
    for (const [change, message] of refusals) {
      await assert.rejects(change(), { code: "INVALID_ARGUMENT", message });
    }
    assert.equal(await issuerOf(shop), "tls");
    assert.equal(leader.memory.store.view().index, index);
  });

  it("do not stop a deploy by having expired", async () => {
    const data = pem(shop, 1);
    await create("tls", data);
    assert.equal(await issuerOf(shop, 2 * dayMs), "tls");
    await update("tls", data);
    assert.match(leader.state(shop).note, /in secret tls expired at/);
  });

  it("cannot be removed while a route depends on them", async () => {
    const remove = (ref: string) => leader.control.removeSecret({ ref });
    await create("first", pem(shop, 90));
    await create("second", pem(shop, 80));
    assert.equal(await issuerOf(shop), "first");
    await remove("first");
    assert.equal(await issuerOf(shop), "second");
    await assert.rejects(
      remove("second"),
      /in use as the certificate of shop.example.com.*--label-rm/,
    );
    await update("second", undefined, {});
    assert.equal(await issuerOf(shop), "cluster");
    await remove("second");
  });
});
