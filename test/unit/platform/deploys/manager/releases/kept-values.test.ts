import assert from "node:assert/strict";
import { must } from "../../../../../../src/base/assert.ts";
import type { CreateReleaseRequestInput } from "../../../../../../src/gen/skep/CreateReleaseRequest.ts";
import type { ServiceSpecInput } from "../../../../../../src/gen/skep/ServiceSpec.ts";
import type { UpdateServiceRequestInput } from "../../../../../../src/gen/skep/UpdateServiceRequest.ts";
import { withContainer } from "../../../../../../src/manager/kept-values/kept-spec.ts";
import { writtenVersionOf } from "../../../../../../src/model/specs/spec-history.ts";
import { named, ReleaseCluster, step } from "./release-cluster.ts";

const compose = { kind: "compose", text: "environment:\n  URL: db://$PW@db\nreplicas: $COUNT" };
const reference = (name: string) => ({
  secretName: `shop_${name}`,
  file: { name: "key", uid: "0", gid: "0" },
});

interface Version {
  readonly key?: string;
  readonly secret?: string;
  readonly stored?: Record<string, string>;
  readonly spec?: ServiceSpecInput;
}

/** A deploy that stores its variables, as `skep env set` does. */
function shop(image: string, version: Version = {}): CreateReleaseRequestInput {
  const { key = "k1", secret = "key", stored = { PW: "p1" }, spec } = version;
  const env = stored["PW"] ? [`URL=db://${stored["PW"]}@db`] : [];
  const container = { env, secrets: [reference(secret)] };
  return {
    origin: { user: "ann", inputs: { stored, changed: ["PW", "COUNT"], files: [compose] } },
    services: [step("web", image, { ...spec, task: { container } })],
    secrets: [{ ...named(secret), data: Buffer.from(key) }],
  };
}

describe("today's secrets and stored values", () => {
  let cluster: ReleaseCluster;
  const web = () => must(cluster.view.byName("service", "shop_web"), "the service");
  const running = () => {
    const { image, env = [], secrets = [] } = web().spec?.task?.container ?? {};
    return `${image} ${cluster.view.get("secret", secrets[0]?.secretId ?? "")?.spec?.data} ${env}`;
  };
  const stored = () => cluster.view.get("variables", "shop")?.variables.map(({ value }) => value);
  const rollBack = (given: CreateReleaseRequestInput = {}) =>
    cluster.deploy({ isRollback: true, ...given });
  const update = (given: UpdateServiceRequestInput) =>
    cluster.control.updateService({
      serviceId: web().id,
      version: { index: writtenVersionOf(web()) },
      ...given,
    });
  const rotate = (text: string) => {
    const { id, meta, spec } = must(cluster.view.byName("secret", "shop_key"), "the secret");
    return cluster.control.updateSecret({
      secretId: id,
      version: meta?.version ?? null,
      spec: { ...spec, data: Buffer.from(text) },
      content: {},
    });
  };
  const rotated = { key: "k2", stored: { PW: "p2" } };
  const reverts = { spec: { update: { failureAction: "ROLLBACK_UPDATE" } } } as const;

  beforeEach(async () => {
    cluster = new ReleaseCluster();
    await cluster.deploy(shop("web:1", reverts));
  });

  it("stay in a stack's rollback, also when it is repeated", async () => {
    await cluster.deploy(shop("web:2", { ...rotated, ...reverts }));
    const { warnings } = await cluster.request({ isRollback: true });
    assert.match(`${warnings}`, /keeps today's secret shop_key and variable PW.*--to 1 --restore/);
    await cluster.finish();
    await rollBack({ rollbackTo: 1, answers: { names: ["*"] } });
    assert.equal(running(), "web:1 k2 URL=db://p2@db");
  });

  it("are restored on request, and then stored", async () => {
    await cluster.deploy(shop("web:2", rotated));
    await rollBack({ rollbackOptions: { values: "restore" } });
    assert.deepEqual([running(), stored()], ["web:1 k1 URL=db://p1@db", ["p1"]]);
  });

  it("are restored only with an answer if the release changed nothing else", async () => {
    await cluster.deploy(shop("web:1", { ...rotated, ...reverts }));
    for (const guard of ["GUARD_WARN", "GUARD_SKIP"] as const)
      await assert.rejects(rollBack({ guard }), /changed only values.*--accept restore:shop"/s);
    await assert.rejects(update({ rollback: true }), /--accept restore:shop_web"/);
    await rollBack({ answers: { names: ["restore:shop"] } });
    assert.deepEqual([running(), stored()], ["web:1 k1 URL=db://p1@db", ["p1"]]);
  });

  it("include a secret that has replaced another at its target", async () => {
    await cluster.deploy(shop("web:2", { key: "k2", secret: "key2" }));
    await rollBack();
    assert.equal(running(), "web:1 k2 URL=db://p1@db");
  });

  it("give way to a removed variable, which comes back with a note", async () => {
    await cluster.deploy(shop("web:2", { stored: {} }));
    const { warnings } = await cluster.request({ isRollback: true });
    await cluster.finish();
    assert.match(`${warnings}`, /brings back the removed variable PW/);
    assert.equal(running(), "web:1 k1 URL=db://p1@db");
  });

  for (const target of ["stack", "service"])
    it(`give a removed variable its newest value in a ${target}'s rollback`, async () => {
      await cluster.deploy(shop("web:2", { stored: { PW: "p2" } }));
      await cluster.deploy(shop("bad:3", { stored: { PW: "p3" } }));
      await cluster.deploy(shop("web:4", { stored: {} }));
      const { warnings } = await (target === "stack"
        ? cluster.request({ isRollback: true, rollbackTo: 1 })
        : update({ rollback: true, rollbackTo: 1 }));
      const { origin } = await cluster.finish();
      assert.match(`${warnings}`, /^the rollback brings back the removed variable PW/);
      assert.deepEqual([running(), stored() ?? []], ["web:1 k1 URL=db://p2@db", []]);
      if (target === "stack") assert.deepEqual(origin?.inputs?.stored, { PW: "p2" });
    });

  it("need an answer if they set what only a client can compute", async () => {
    const counted = (replicas: number) => ({
      stored: { COUNT: `${replicas}` },
      spec: { replicated: { replicas } },
    });
    await cluster.deploy(shop("web:2", counted(2)));
    await cluster.deploy(shop("web:3", counted(3)));
    await assert.rejects(rollBack(), /cannot get today's variable COUNT/);
  });

  for (const [restoresValues, wanted] of [
    [false, "web:1 k2 URL=db://p2@db"],
    [true, "web:1 k1 URL=db://p1@db"],
  ] as const)
    it(`${restoresValues ? "are restored on request" : "stay"} in a service's rollback`, async () => {
      await cluster.deploy(shop("web:2", rotated));
      await update({ rollback: true, restoresValues });
      assert.equal(running(), wanted);
    });

  it("stay in a service's rollback if a failed release had brought them before", async () => {
    await cluster.deploy(shop("web-bad:2", rotated));
    await cluster.deploy(shop("web:3", rotated));
    await update({ rollback: true });
    assert.equal(running(), "web:1 k2 URL=db://p2@db");
  });

  it("stay if they were rotated during a release that is then cancelled", async () => {
    await cluster.request(shop("hangs:2", { key: "bad", stored: { PW: "bad" } }));
    await cluster.run(2);
    await rotate("k2");
    await cluster.run(1);
    await cluster.control.cancelRelease({ stack: "shop", user: "ann" });
    await cluster.finish();
    assert.deepEqual([running(), cluster.secret("key")], ["web:1 k2 URL=db://p1@db", "k2"]);
  });

  it("go back if the release that fails has brought them", async () => {
    await cluster.deploy(shop("bad:2", { ...rotated, ...reverts }));
    assert.deepEqual([running(), cluster.secret("key")], ["web:1 k1 URL=db://p1@db", "k1"]);
  });

  for (const order of ["before", "during"])
    it(`stay in an automatic rollback if they were rotated ${order} the update`, async () => {
      if (order === "before") await rotate("k2");
      await update({
        spec: withContainer(must(web().spec, "the spec"), () => ({ image: "bad:2" })),
      });
      if (order === "during") await rotate("k2");
      await cluster.run(20);
      assert.equal(running(), "web:1 k2 URL=db://p1@db");
    });
});
