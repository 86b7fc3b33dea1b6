import assert from "node:assert/strict";
import { stackLabel } from "../../../../src/api/syntax/stack-label.ts";
import type { JournalJson } from "../../../../src/api/wire/history.ts";
import type { ReleaseCreatedJson } from "../../../../src/api/wire/release.ts";
import type { RevisionJson } from "../../../../src/api/wire/revision.ts";
import type { ServiceJson } from "../../../../src/api/wire/service.ts";
import { userAgentProduct } from "../../../../src/api/wire/versions.ts";
import { skepVersion } from "../../../../src/base/version.ts";
import { describeRevision } from "../../../../src/client/text/revision-texts.ts";
import { changesOfRelease } from "../../../../src/project/plan/object-changes.ts";
import { changeLines } from "../../../../src/project/plan/print-diff.ts";
import { manualChangeText } from "../../../../src/project/undo-checks/manual-changes.ts";
import { NetworkNames } from "../../../../src/rest/network-names.ts";
import { ControlDaemon } from "../../../support/cluster/control-daemon.ts";
import { MemoryTables, startJournal } from "../../../support/fakes/memory-journal.ts";
import { GuardedApi } from "./guarded-api.ts";

/** An id, or the name of a field of Docker's API. */
const unreadable =
  /\b[0-9a-z]{25}\b|TaskTemplate|ContainerSpec|EndpointSpec|[a-z]\.[A-Z][a-z]|\b[A-Z]\w+\[/;
const asSkep = { "user-agent": `${userAgentProduct}/${skepVersion}` };
const inStack = (Name: string) => ({ Name, Labels: { [stackLabel]: Name.split("_")[0] } });
const service = (name: string, container: object = {}, task: object = {}) => ({
  ...inStack(name),
  TaskTemplate: { ContainerSpec: { Image: "web:1", ...container }, ...task },
});

describe("what people read", () => {
  let daemon: ControlDaemon;
  let api: GuardedApi;
  let journal: ReturnType<typeof startJournal>;
  let ids: Record<"network" | "secret" | "config" | "service", string>;

  const create = async (list: string, body: object) => {
    const { ID, Id } = await api.allowed<{ ID?: string; Id: string }>(
      "root",
      `POST /${list}/create`,
      body,
    );
    return ID ?? Id;
  };
  const update = async (spec: object) => {
    daemon.memory.clock.advance(1000);
    const { Version } = await api.allowed<ServiceJson>("root", "GET /services/shop_web");
    await api.allowed("root", `POST /services/shop_web/update?version=${Version.Index}`, spec);
  };
  const refusal = async (user: string, line: string, headers: Record<string, string> = asSkep) => {
    const answer = await api.call(user, line, {}, {}, headers);
    assert.ok(answer.status >= 400, answer.text());
    return String(JSON.parse(answer.text()).message).replace(/^rpc error: .*? desc = /, "");
  };
  const journalTexts = async () =>
    (await api.allowed<JournalJson>("ci", "GET /swarm/journal")).Entries.map(({ Text }) => Text);
  const attached = (name: string) => service(name, {}, { Networks: [{ Target: "shop_back" }] });

  beforeEach(async () => {
    daemon = await ControlDaemon.start();
    journal = startJournal(daemon.memory, new MemoryTables(daemon.memory.clock));
    const served = { ...daemon.served, journal: () => journal };
    api = new GuardedApi({ served }, "ci: deploy=shop\nbob: read");
    ids = {
      network: await create("networks", { ...inStack("shop_back"), Driver: "overlay" }),
      secret: await create("secrets", { ...inStack("shop_key"), Data: "YQ==" }),
      config: await create("configs", { ...inStack("shop_conf"), Data: "YQ==" }),
      service: await create("services", service("shop_web")),
    };
  });
  afterEach(() => daemon.stop());

  it("has no id and no field of the API, whichever setting is added or removed", async () => {
    const File = { Name: "f", UID: "1", GID: "1", Mode: 256 };
    const variants = [
      attached("shop_web"),
      service("shop_web", { Secrets: [{ SecretID: ids.secret, SecretName: "shop_key", File }] }),
      service("shop_web", { Configs: [{ ConfigID: ids.config, ConfigName: "shop_conf", File }] }),
      service("shop_web", { Mounts: [{ Type: "tmpfs", Target: "/d", TmpfsOptions: { Mode: 1 } }] }),
      service("shop_web", { Env: ["A=1"], Args: ["x"], Healthcheck: { Test: ["NONE"] } }),
      service("shop_web", {}, { Resources: { Limits: { Pids: 9 } }, LogDriver: { Name: "none" } }),
      {
        ...service("shop_web"),
        EndpointSpec: { Ports: [{ TargetPort: 80, PublishedPort: 8080 }] },
      },
    ];
    const texts: string[] = [];
    for (const variant of variants) {
      await update(variant);
      const body = { Services: [{ Spec: service("shop_web") }] };
      const { Release } = await api.allowed<ReleaseCreatedJson>(
        "ci",
        "POST /stacks/shop/releases/dry-run",
        body,
      );
      texts.push(...changesOfRelease(Release).flatMap(({ fields }) => changeLines(fields, "")));
      await update(service("shop_web"));
      const revisions = await api.allowed<RevisionJson[]>("ci", "GET /services/shop_web/revisions");
      texts.push(...revisions.map(describeRevision));
    }
    await api.allowed("ci", `DELETE /networks/${ids.network}`);
    texts.push(...(await journalTexts()));
    assert.deepEqual(
      texts.filter((text) => unreadable.test(text)),
      [],
    );
    for (const want of [
      "- networks.shop_back",
      '- secrets[f].source: "shop_key"',
      "- ports[8080:80/tcp]",
      "networks.shop_back",
      "Service shop_web was changed by hand: networks.shop_back removed",
    ])
      assert.ok(texts.includes(want), `${want} is not in:\n${texts.join("\n")}`);
  });

  it("names the network whose id a journal entry or a manual change has stored", async () => {
    const field = `TaskTemplate.Networks[${ids.network}]`;
    const changes = [
      [field, "", "(present)"],
      [`${field}.Target`, "", ids.network],
    ] as const;
    const route = "POST /services/{id}/update";
    const fact = { type: "request", route, name: "shop_web", details: {}, changes } as const;
    journal.record({ id: "stored", atMs: journal.now() + 1, stack: "shop", fact });
    assert.equal(
      (await journalTexts()).at(-1),
      "Service shop_web was changed by hand: networks.shop_back added",
    );

    const body = { Services: [{ Spec: service("shop_web") }] };
    const { Release } = await api.allowed<ReleaseCreatedJson>(
      "ci",
      "POST /stacks/shop/releases/dry-run",
      body,
    );
    const change = { User: "", At: "", Kind: "service", Name: "shop_web", IsCarried: false };
    const { ByHand = [] } = await new NetworkNames(daemon.served.cluster).inRelease({
      ...Release,
      ByHand: [{ ...change, Fields: changes.map(([path]) => path) }],
    });
    assert.deepEqual(ByHand.map(manualChangeText), ["service shop_web: networks.shop_back"]);
  });

  it("names the objects in a refusal, except for Docker's clients", async () => {
    await update(attached("shop_web"));
    const remove = `DELETE /networks/${ids.network}`;
    assert.equal(await refusal("ci", remove), "network shop_back is in use by service shop_web");
    assert.equal(
      await refusal("ci", remove, {}),
      `network ${ids.network} is in use by service ${ids.service}`,
    );
    for (const [kind, id] of Object.entries(ids))
      assert.match(await refusal("bob", `DELETE /${kind}s/${id}`), /"deploy=shop".*\(shop_\w+\)/);
  });

  it("keeps the id of what the caller may not see", async () => {
    const foreign = await create("services", attached("bank_web"));
    const remove = `DELETE /networks/${ids.network}`;
    assert.equal(await refusal("ci", remove), `network shop_back is in use by service ${foreign}`);
    assert.equal(await refusal("root", remove), "network shop_back is in use by service bank_web");
    assert.doesNotMatch(await refusal("stranger", remove), /shop_back/);
  });

  it("names the compose key that needs a right", async () => {
    const spec = service("shop_db", {
      Labels: { "io.skep.userns": "host" },
      Privileges: { Seccomp: { Mode: "custom", Profile: "e30=" } },
    });
    const text = (await api.call("ci", "POST /services/create", spec)).text();
    assert.match(text, /set userns_mode.*set security_opt/);
    assert.doesNotMatch(text, unreadable);
  });
});
