import assert from "node:assert/strict";
import { stackLabel } from "../../../../src/api/syntax/stack-label.ts";
import type { RevisionJson } from "../../../../src/api/wire/revision.ts";
import type { ServiceJson } from "../../../../src/api/wire/service.ts";
import { describeRevision } from "../../../../src/client/text/revision-texts.ts";
import { parseRegistryAuth } from "../../../../src/model/images/registry-auth.ts";
import { readServiceSpec } from "../../../../src/rest/translate/services/service-spec.ts";
import { ControlDaemon } from "../../../support/cluster/control-daemon.ts";
import { GuardedApi } from "./guarded-api.ts";

const of = (stack: string, name = "x") => ({
  Name: `${stack}_${name}`,
  Labels: { [stackLabel]: stack },
});
const task = (fields: object) => ({ TaskTemplate: { ContainerSpec: { Image: "web" }, ...fields } });
const container = (fields: object) => task({ ContainerSpec: { Image: "web", ...fields } });
const volume = (Source: string, VolumeOptions = {}) =>
  container({ Mounts: [{ Type: "volume", Source, Target: "/d", VolumeOptions }] });
const service = (fields: object = {}) => ({ ...of("shop"), ...task({}), ...fields });
const labelled = (key: string, value: string) => ({
  Labels: { [stackLabel]: "shop", [key]: value },
});
const bind = container({ Mounts: [{ Type: "bind", Source: "/srv", Target: "/d" }] });

describe("the deployer of a stack", () => {
  let daemon: ControlDaemon;
  let api: GuardedApi;
  const bank = new Map<string, string>();

  before(async () => {
    daemon = await ControlDaemon.start({ networkDefaults: { vxlanPort: 7789 } });
    api = new GuardedApi(
      daemon,
      "ci: deploy=shop network=proxy volume=media port=25\neu: deploy=shop_eu\nviewer: read",
    );
    for (const [list, fields] of Object.entries({
      services: volume("shop_named_by_bank", of("bank")),
      networks: { Driver: "overlay" },
      secrets: { Data: "YmFuaw==" },
      configs: { Data: "YmFuaw==" },
    })) {
      const made = await api.allowed<{ ID?: string; Id: string }>("root", `POST /${list}/create`, {
        ...of("bank"),
        ...fields,
      });
      bank.set(list, made.ID ?? made.Id);
    }
    await api.allowed("root", "POST /networks/create", { Name: "proxy", Driver: "overlay" });
    await api.allowed("root", "POST /services/create", service(of("shop_us")));
    await api.allowed("ci", "POST /services/create", service());
  });
  after(() => daemon.stop());

  for (const [name, fields, right] of [
    ["no label", { Labels: {} }, "admin"],
    ["another stack's label", { Labels: of("bank").Labels }, "deploy=bank"],
    ["another stack's label on containers", container(of("bank")), "deploy=bank"],
    ["a bind mount", bind, "admin"],
    ["a route", labelled("skep.routes", "Bank.test/x:80"), "route=bank.test"],
    [
      "a bind mount in lower case",
      container({ mounts: [{ type: "bind", source: "/srv", target: "/d" }] }),
      "admin",
    ],
    ["volume options", volume("shop_d", { DriverConfig: { Options: { o: "bind" } } }), "admin"],
    ["a volume plugin", volume("shop_d", { DriverConfig: { Name: "nfs" } }), "admin"],
    ...["bank_d", "shopping_d", "Shop_d", "shop_eu_d", "shop_us_d", "shop_named_by_bank"].map(
      (source) => [`the volume ${source}`, volume(source), `volume=${source}`] as const,
    ),
    ["a volume that a placeholder names", volume('shop_{{"eu"}}_d'), "admin"],
    ["a shared volume as its own", volume("media", of("shop")), "admin"],
    ["a capability", container({ CapabilityAdd: ["CAP_SYS_ADMIN"] }), "admin"],
    ["all capabilities", container({ CapabilityAdd: ["all"] }), "admin"],
    ["a label of the daemon", container({ Labels: { "io.skep.hand-made": "" } }), "admin"],
    ["a lower OOM score", container({ OomScoreAdj: -500 }), "admin"],
    ["the host's network", task({ Networks: [{ Target: "host" }] }), "admin"],
    ["another stack's network", task({ Networks: [{ Target: "bank_x" }] }), "network=bank_x"],
    ["that network in the old field", { Networks: [{ Target: "bank_x" }] }, "network=bank_x"],
    [
      "another service's name as an alias",
      task({ Networks: [{ Target: "proxy", Aliases: ["Bank_x"] }] }),
      "admin",
    ],
    ["a log driver", task({ LogDriver: { Name: "syslog" } }), "admin"],
    [
      "a reserved port",
      { EndpointSpec: { Ports: [{ TargetPort: 1, PublishedPort: 22 }] } },
      "port=22",
    ],
    [
      "the swarm's data path port",
      { EndpointSpec: { Ports: [{ Protocol: "udp", TargetPort: 1, PublishedPort: 7789 }] } },
      "port=7789",
    ],
    ["the cloud's metadata", container({ Labels: { "io.skep.cloud-metadata": "true" } }), "admin"],
    ["the daemon's metrics", container({ Labels: { "io.skep.metrics-port": "9323" } }), "admin"],
    ["a Prometheus server", labelled("skep.autoscale.prometheus", "http://localhost"), "admin"],
    ["a Prometheus query", labelled("skep.autoscale", "max=2,query=up,query-target=1"), "read"],
  ] as const) {
    it(`needs "${right}" for a service with ${name}`, async () => {
      for (const line of ["POST /services/create", await update("shop_x")]) {
        assert.equal(await api.missingRight("ci", line, service(fields)), right);
      }
      const preview = { Services: [service(fields)] };
      assert.equal(await api.missingRight("ci", "POST /services/dry-run", preview), right);
    });
  }

  it("may use its own volumes, and what was granted", async () => {
    for (const fields of [
      ...["", "shop_db_data", "shop_d{{.Task.Slot}}", "{{.Service.Name}}-d", "media"].map((name) =>
        volume(name),
      ),
      task({ Networks: [{ Target: "proxy", Aliases: ["x"] }] }),
      {
        EndpointSpec: {
          Ports: [25, 443, 7789, 8080].map((PublishedPort) => ({ TargetPort: 1, PublishedPort })),
        },
      },
      container({ CapabilityDrop: ["ALL"], CapabilityAdd: ["chown", "CAP_SETUID"] }),
      labelled("skep.autoscale", "max=2,connections=10"),
      volume("shop_d", { NoCopy: true, Subpath: "a", DriverConfig: { Name: "local" } }),
      container({
        Isolation: "default",
        Sysctls: { "net.core.somaxconn": "9" },
        Mounts: [{ Type: "tmpfs", Target: "/t", Consistency: "cached", TmpfsOptions: { Mode: 1 } }],
      }),
      task({ Resources: { Reservations: { Pids: 9 } }, LogDriver: { Options: { env: "A" } } }),
    ])
      await api.allowed("ci", await update("shop_x"), service(fields));
  });

  it("cannot take names of other stacks, or change their objects by name, ID or prefix", async () => {
    for (const [list, id] of bank) {
      const body = service(list === "networks" ? { Driver: "overlay" } : { Data: "eA==" });
      const create = (Name: string) =>
        api.missingRight("ci", `POST /${list}/create`, { ...body, Name });
      assert.equal(await create("bank_y"), "admin");
      assert.equal(await create("shop_EU_y"), "deploy=shop_eu");
      for (const ref of ["bank_x", id, id.slice(0, 8)]) {
        assert.equal(await api.missingRight("ci", `DELETE /${list}/${ref}`), "deploy=bank");
        if (list === "networks") continue;
        assert.equal(
          await api.missingRight("ci", `POST /${list}/${ref}/update?version=1`, body),
          "deploy=bank",
        );
      }
    }
    for (const verb of ["pause", "resume", "rebalance"]) {
      assert.equal(await api.missingRight("ci", `POST /services/bank_x/${verb}`), "deploy=bank");
    }
  });

  for (const [kind, field] of [
    ["secret", "Secret"],
    ["config", "Config"],
  ]) {
    it(`cannot use another stack's ${kind} under its own name, or give one away`, async () => {
      const reference = {
        [`${field}ID`]: bank.get(`${kind}s`),
        [`${field}Name`]: "shop_x",
        File: { Name: "f" },
      };
      const body = service(container({ [`${field}s`]: [reference] }));
      assert.equal(await api.missingRight("ci", await update("shop_x"), body), `${kind}=bank_x`);
      await api.allowed("ci", `POST /${kind}s/create`, { ...of("shop"), Data: "eA==" });
      assert.equal(
        await api.missingRight("ci", `POST /${kind}s/shop_x/update?version=1`, of("bank")),
        "deploy=bank",
      );
    });
  }

  it("creates only ordinary overlay networks", async () => {
    for (const fields of [
      { Driver: "bridge" },
      { Driver: "macvlan", Scope: "swarm" },
      { Ingress: true },
      { Options: { "com.docker.network.driver.overlay.vxlanid_list": "5" } },
    ]) {
      const body = { ...of("shop"), Driver: "overlay", ...fields };
      assert.equal(await api.missingRight("ci", "POST /networks/create", body), "admin");
    }
  });

  it("sees no specs, logs or data of other stacks", async () => {
    assert.doesNotMatch((await api.call("ci", "GET /services")).text(), /bank/);
    assert.doesNotMatch((await api.call("ci", "GET /configs")).text(), /YmFuaw/);
    for (const path of [
      "/services/bank_x",
      "/services/bank_x/logs?stdout=1",
      "/configs/bank_x",
      "/services/bank_x/metrics",
      "/services/bank_x/revisions",
      "/routes/top?name=bank_x",
    ]) {
      assert.equal(await api.missingRight("ci", `GET ${path}`), "read=bank");
    }
    const guess = { Secrets: [{ ...of("shop"), Name: "BANK_x", Data: "YmFuaw==" }] };
    assert.equal(await api.missingRight("ci", "POST /services/dry-run", guess), "deploy=bank");
  });

  it("may scale a privileged service, but neither change it nor roll back to it", async () => {
    await api.allowed("root", await update("shop_x"), service(bind));
    await api.allowed(
      "ci",
      await update("shop_x"),
      service({ ...bind, Mode: { Replicated: { Replicas: 3 } } }),
    );
    const other = container({ ...bind.TaskTemplate.ContainerSpec, Image: "other" });
    assert.equal(await api.missingRight("ci", await update("shop_x"), service(other)), "admin");
    await api.allowed("root", await update("shop_x"), service());
    assert.equal(
      await api.missingRight("ci", `${await update("shop_x")}&rollback=previous`, service()),
      "admin",
    );
  });

  it("may restore a chosen revision only with the rights for its spec", async () => {
    const named = (fields: object) => service({ ...of("shop", "chosen"), ...fields });
    await api.allowed("root", "POST /services/create", named(bind));
    for (const [user, variable] of Object.entries({ root: "A=1", ci: "A=2" }))
      await api.allowed(user, await update("shop_chosen"), named(container({ Env: [variable] })));
    const restore = async (number: number) => `${await update("shop_chosen")}&rollback=${number}`;
    assert.equal(await api.missingRight("ci", await restore(1), service()), "admin");
    await api.allowed("ci", await restore(2), service());
    const revisions = await api.allowed<RevisionJson[]>(
      "ci",
      "GET /services/shop_chosen/revisions",
    );
    assert.deepEqual(
      revisions.map((revision) => `${revision.Author}: ${describeRevision(revision)}`),
      [
        "ci: rollback to 2: environment.A",
        "ci: environment.A",
        "root: volumes[/d], environment.A",
        "root: created",
      ],
    );
    for (const [user, Env] of Object.entries({ root: "A=1", ci: "A=1", viewer: "A=(hidden)" })) {
      const listed = await api.allowed<RevisionJson[]>(user, "GET /services/shop_chosen/revisions");
      assert.deepEqual(listed[0]?.Spec?.TaskTemplate.ContainerSpec?.Env, [Env]);
    }
  });

  it("keeps stored credentials only for their registry", async () => {
    const from = (Image: string) => service({ ...of("shop", "private"), ...container({ Image }) });
    const spec = readServiceSpec(from("a.example/web"));
    const registryAuth = btoa('{"username":"root"}');
    await daemon.served.cluster.createService({
      spec: {
        ...spec,
        task: { ...spec.task, container: { ...spec.task?.container, registryAuth } },
      },
    });
    for (const [image, want] of [
      ["a.example/web:2", "root"],
      ["b.example/web", undefined],
    ] as const) {
      await api.allowed("ci", await update("shop_private"), from(image));
      const stored = daemon.memory.store.view().byName("service", "shop_private");
      assert.equal(parseRegistryAuth(stored?.spec?.task?.container?.registryAuth)?.username, want);
    }
  });

  async function update(name: string): Promise<string> {
    const { Version } = await api.allowed<ServiceJson>("root", `GET /services/${name}`);
    return `POST /services/${name}/update?version=${Version.Index}`;
  }
});
