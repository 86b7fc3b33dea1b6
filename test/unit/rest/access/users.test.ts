import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { stackLabel } from "../../../../src/api/syntax/stack-label.ts";
import { parsePublicKey } from "../../../../src/api/syntax/users/public-keys.ts";
import { covers } from "../../../../src/api/syntax/users/rights.ts";
import { silentLogger } from "../../../../src/base/log.ts";
import { SshAccount } from "../../../../src/daemon/access/ssh-account.ts";
import { SwarmUsers } from "../../../../src/daemon/access/swarm-users.ts";
import { ControlDaemon } from "../../../support/cluster/control-daemon.ts";
import { anSshKey } from "../../../support/fakes/ssh-keys.ts";
import { tempFolder } from "../../../support/folders.ts";
import { until } from "../../../support/until.ts";
import { GuardedApi } from "./guarded-api.ts";

const key = anSshKey(1);
const byKey = { via: "ssh", key: parsePublicKey(key).fingerprint } as const;
const service = (stack: string, name: string, port: number, container = {}) => ({
  Name: `${stack}_${name}`,
  Labels: { [stackLabel]: stack },
  TaskTemplate: { ContainerSpec: { Image: "web:1", ...container } },
  EndpointSpec: { Ports: [{ PublishedPort: port, TargetPort: 80 }] },
});

describe("the users of the swarm at the API", () => {
  let daemon: ControlDaemon;
  let api: GuardedApi;
  let local: SwarmUsers;
  let namesFile: string;
  let isCutOff: boolean;

  const openLocal = () => {
    const account = new SshAccount(undefined, async () => {});
    const parts = { view: { member: undefined }, clock: daemon.memory.clock, log: silentLogger };
    return new SwarmUsers({ ...parts, namesFile, account, readPolicy: undefined });
  };
  const readUsers = () => ({
    ...local.known(),
    users: daemon.memory.store.view().cluster()?.users?.users ?? [],
    isCutOff,
  });
  const whoAmI = async (user: string, more = {}) =>
    (await api.call(user, "GET /access/whoami", undefined, more)).text();

  beforeEach(async () => {
    daemon = await ControlDaemon.start();
    [namesFile, isCutOff] = [join(tempFolder("users"), "names"), false];
    local = openLocal();
    local.follow(daemon.memory.store, () => {});
    api = new GuardedApi(daemon, "", { readPolicy: undefined, readUsers });
    await api.allowed("root", "POST /swarm/users/root/create", { Rights: ["admin"] });
    await api.allowed("root", "POST /swarm/users/ci/create", {
      Rights: ["deploy=pr-*"],
      Keys: [key],
    });
    await api.allowed("root", "POST /swarm/users/bob/create", { Rights: ["read"] });
  });
  afterEach(() => daemon.stop());

  for (const [line, right] of [
    ["GET /swarm/users", "admin"],
    ["POST /swarm/users/eve/create", "admin"],
    ["POST /swarm/users/ci/update", "admin"],
    ["DELETE /swarm/users/bob", "admin"],
    ["POST /stacks/shop/rights/dry-run", "deploy=shop"],
  ] as const) {
    it(`need ${right} for ${line}`, async () => {
      for (const user of ["ci", "bob"]) assert.equal(await api.missingRight(user, line), right);
      assert.ok((await api.call("root", line, { Rights: ["read"] })).status < 300);
    });
  }

  for (const [path, body, want] of [
    ["ci/create", { Rights: ["admin"] }, /exists/],
    ["eve/update", {}, /no user eve/],
    ["a%0Ab/create", { Rights: ["read"] }, /a user's name has/],
    ["bob/update", { Keys: [key] }, /ci has this key/],
    ["bob/update", { Keys: [`${anSshKey(2)} a\nb`] }, /line break/],
    ["bob/update", { Keys: [`no-pty ${anSshKey(2)}`] }, /options/],
    ["ci/update", { AddKeys: Array.from({ length: 20 }, (_, at) => anSshKey(at + 2)) }, /20 keys/],
    ["ci/update", { Grant: Array.from({ length: 100 }, (_, at) => `deploy=a${at}`) }, /100 rights/],
    ["ci/update", { Revoke: ["deploy=pr-7"] }, /no right/],
    ["ci/update", { RemoveKeys: [""] }, /no key/],
    ["bob/update", { Revoke: ["read"] }, /needs a right/],
  ] as const) {
    it(`stay as they are after ${path} with ${want}`, async () => {
      const { index } = daemon.memory.store.view();
      assert.match((await api.call("root", `POST /swarm/users/${path}`, body)).text(), want);
      assert.equal(daemon.memory.store.view().index, index);
    });
  }

  it("have the same rights by key and by TLS, and none after their removal", async () => {
    for (const more of [{}, byKey]) assert.match(await whoAmI("ci", more), /\["deploy=pr-\*"\]/);
    await api.allowed("root", "DELETE /swarm/users/ci");
    for (const more of [{}, byKey]) assert.match(await whoAmI("ci", more), /access denied/);
    await api.clock.advance(2000);
    assert.deepEqual(api.disconnected, ["ci", "ci"]);
  });

  it("lose the streams of a replaced key", async () => {
    await whoAmI("ci", byKey);
    await api.allowed("root", "POST /swarm/users/ci/update", { Keys: [anSshKey(2)] });
    await api.clock.advance(2000);
    assert.deepEqual(api.disconnected, ["ci"]);
  });

  it("are no administrators at a daemon that has restarted without its manager", async () => {
    local.start();
    assert.match(
      await until("a report", 10_000, async () => local.report?.obstacle),
      /SKEP_SSH_HOME/,
    );
    await local.stop();
    api = new GuardedApi(daemon, "", {
      readPolicy: undefined,
      readUsers: () => openLocal().known(),
    });
    for (const name of ["ci", "root", "eve"]) assert.match(await whoAmI(name), /access denied/);
  });

  it("close a worker's API to all certificates, although it knows no names", async () => {
    namesFile = join(tempFolder("worker"), "names");
    const worker = openLocal();
    worker.start();
    worker.noteUnnamedUsers();
    await until("the saved names", 10_000, async () => existsSync(namesFile));
    await worker.stop();
    daemon.backend.swarm = { ...daemon.backend.swarm, manager: false };
    api = new GuardedApi(daemon, "", {
      readPolicy: undefined,
      readUsers: () => openLocal().known(),
    });
    assert.match(await whoAmI("bob"), /access denied.*start skepd with --access-file/);
  });

  it("keep a host closed after it has left, until it creates a new swarm", async () => {
    local.start();
    local.revokeAll();
    const { swarm } = daemon.backend;
    daemon.backend.swarm = { ...swarm, manager: false, state: "inactive" };
    const readUsers = () => local.known();
    api = new GuardedApi(daemon, "", { readPolicy: undefined, readUsers });
    for (const name of ["root", "eve"])
      assert.match(await whoAmI(name), /has left its swarm.*as root on the host/);
    await until("the saved names", 10_000, async () => existsSync(namesFile));
    daemon.backend.swarm = swarm;
    local.forgetEarlierSwarm();
    assert.match(await whoAmI("root"), /\["admin"\]/);
    await until("no saved names", 10_000, async () => openLocal().known().names.size === 0);
    await local.stop();
  });

  it("leave no rights to a certificate with another name, until it is added", async () => {
    assert.match(await whoAmI("bbo"), /access denied.*skep user add bbo RIGHT/);
    assert.match(await whoAmI("uid=0", { via: "socket" }), /\["admin"\]/);
    await api.allowed("root", "POST /swarm/users/bbo/create", { Rights: ["read"] });
    assert.match(await whoAmI("bbo"), /\["read"\]/);
  });

  it("begin with the one who adds them, if that is done with a certificate", async () => {
    api = new GuardedApi(daemon, "", { readPolicy: undefined });
    for (const [name, right] of [
      ["eve", "admin"],
      ["ann", "read"],
    ]) {
      const answer = await api.call("ann", `POST /swarm/users/${name}/create`, { Rights: [right] });
      assert.match(answer.text(), /loses its rights.*skep user add ann admin/);
    }
    await api.allowed("ann", "POST /swarm/users/ann/create", { Rights: ["admin"] });
  });

  it("add to the access file, on which their keys do not depend", async () => {
    api = new GuardedApi(daemon, "ci: read", { readUsers });
    assert.match(await whoAmI("ci"), /\["deploy=pr-\*","read"\]/);
    for (const text of ["ci: read", "broken"]) {
      api.accessFile = text;
      assert.match(await whoAmI("ci", byKey), /\["deploy=pr-\*"\]/);
    }
  });

  it("learn the right that a service needs only if they may see it", async () => {
    await api.allowed("root", "POST /services/create", service("shop", "web", 8080));
    await api.allowed("root", "POST /swarm/users/eve/create", { Rights: ["port=80"] });
    const refusal = async (user: string) =>
      (await api.call(user, "DELETE /services/shop_web")).text();
    assert.match(await refusal("bob"), /skep user update bob --grant deploy=shop"/);
    assert.match(await refusal("eve"), /eve lacks the right ."deploy=STACK/);
  });

  it("can only see what is wrong at a manager that is cut off", async () => {
    await api.allowed("bob", "GET /containers/json");
    isCutOff = true;
    assert.equal((await api.call("bob", "GET /containers/json")).status, 503);
    await api.allowed("bob", "GET /swarm/problems");
    await api.clock.advance(2000);
    assert.deepEqual(new Set(api.disconnected), new Set(["root", "bob"]));
  });

  for (const [right, wanted, want] of [
    ["deploy=shop-pr-*", "deploy=shop-pr-7", true],
    ["deploy=shop-pr-*", "deploy=shop", false],
    ["deploy=*", "deploy=", false],
    ["deploy=*", "admin", false],
    ["secret=pr_*", "secret=pr_a.pem", true],
    ["route=*.a.test", "route=b.c.a.test", true],
    ["route=*.a.test", "route=a.test", false],
    ["route=pr-*.a.test", "route=pr-7.a.test", true],
    ["route=pr-*.a.test", "route=pr-7.bank.a.test", false],
    ["route=pr-*.a.test", "route=*.a.test", false],
  ] as const) {
    it(`with ${right} ${want ? "have" : "lack"} ${wanted}`, () =>
      assert.equal(covers([right], wanted), want));
  }

  it("own the images and volumes of a new stack that a * covers", async () => {
    const limits: unknown[] = [];
    daemon.backend.node.builder.build = async ({ limitedTo }) => `sha256:${limits.push(limitedTo)}`;
    await api.call("ci", "POST /build?t=pr-my-branch-web&stack=pr-my-branch");
    assert.deepEqual(limits, ["pr-my-branch"]);
    const mounting = (Source: string) =>
      service("pr-7", "db", 0, { Mounts: [{ Type: "volume", Source, Target: "/d" }] });
    assert.equal(
      await api.missingRight("ci", "POST /services/create", mounting("shop_data")),
      "volume=shop_data",
    );
    await api.allowed("ci", "POST /services/create", mounting("pr-7_data"));
  });

  it("are told all missing rights at once, but only if a change needs one", async () => {
    const [mail, dns] = [service("pr-7", "mail", 25), service("pr-7", "dns", 53)];
    const ask = "POST /stacks/pr-7/rights/dry-run";
    await api.allowed("ci", ask, { Unchanged: [mail, dns], Builds: ["t=pr-7-web"] });
    for (const [line, body] of [
      [ask, { Changed: [mail], Unchanged: [dns] }],
      ["POST /stacks/pr-7/releases", { Services: [{ Spec: mail }, { Spec: dns }] }],
    ] as const)
      assert.match(
        (await api.call("ci", line, body)).text(),
        /skep user update ci --grant port=25,port=53"/,
      );
    const foreign = { EnvFrom: "shop", Builds: ["t=nginx"], Secrets: ["key"] };
    assert.match(
      (await api.call("ci", ask, foreign)).text(),
      /the image nginx.*a secret key.*--grant env=shop.*--grant admin/,
    );
  });
});
