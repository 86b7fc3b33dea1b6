import assert from "node:assert/strict";
import type { ServiceJson } from "../../../src/api/wire/service.ts";
import { validateServiceSpec } from "../../../src/model/validate/service.ts";
import { planStack } from "../../../src/project/plan/plan-stack.ts";
import { upNotes, withUpSteps } from "../../../src/project/plan/present-services.ts";
import type { Purpose } from "../../../src/project/schema/check-project.ts";
import { noContext, type UpContext } from "../../../src/project/semantics/draft.ts";
import { readStack } from "../../../src/project/semantics/read-stack.ts";
import { serviceSpecOf } from "../../../src/project/specs/stack-service.ts";
import { Deployer } from "../../../src/rest/access/stack/deployer.ts";
import { rightsForService } from "../../../src/rest/access/stack/required-rights.ts";
import { StackNames } from "../../../src/rest/access/stack/stack-names.ts";
import { readServiceSpec } from "../../../src/rest/translate/services/service-spec.ts";

type Services = Readonly<Record<string, string>>;

const nodes = ["n1", "n2"].map((hostname) => ({ hostname, architecture: "x86_64" }));
const socket = "volumes: [/var/run/docker.sock:/var/run/docker.sock]";
const site = "labels: [traefik.enable=true]";
const pinned = "deploy: {placement: {constraints: [node.hostname == n1]}}";
const awaits = "depends_on: {a: {condition: service_completed_successfully}}";

/** Reads services with these keys besides an image. The cluster must take the specs of a file without errors. */
function read(services: Services, given: Partial<UpContext> = {}, purpose: Purpose = "up") {
  const lines = Object.entries(services).map(([name, keys]) => `  ${name}: {image: x, ${keys}}`);
  const sources = [{ file: "f.yml", text: `services:\n${lines.join("\n")}` }];
  const context = { ...noContext, stack: "s", nodes, ...given };
  const readBytes = (path: string) => (path === "/p/labels" ? Buffer.from("team=blue") : undefined);
  const { model, problems } = readStack(
    sources,
    "/p",
    () => undefined,
    { readBytes },
    purpose,
    context,
  );
  const ids = { secrets: new Map(), configs: new Map() };
  const specs = model.services.map((service) => serviceSpecOf("s", service, model, ids));
  const errors = problems.errors.map(({ message }) => message).join("\n");
  if (errors === "") for (const spec of specs) validateServiceSpec(readServiceSpec(spec));
  const notes = upNotes(model, context, {});
  const warnings = [...problems.warnings.map(({ message }) => message), ...notes.warnings].join(
    "\n",
  );
  return { model, specs, errors, warnings, untouched: notes.untouched };
}

describe("the meaning of docker compose up", () => {
  it("builds a service for its platform", () => {
    const mixed = { nodes: [...nodes, { hostname: "pi", architecture: "aarch64" }] };
    const { model } = read({ a: "build: ., platform: linux/arm64" }, mixed);
    assert.deepEqual(model.services[0]?.build?.platforms, ["linux/arm64"]);
    const { errors } = read(
      { a: "build: {platforms: [linux/amd64]}, platform: linux/arm64" },
      mixed,
    );
    assert.match(errors, /differs from build.platforms/);
  });

  it("starts no service with a name like x-ray in a running stack unasked", () => {
    const [both, deployedSpecs] = [{ a: "", "x-ray": "" }, read({ a: "" }).specs];
    assert.equal(read(both, { deployedSpecs }).specs.length, 1);
    assert.match(read(both, { deployedSpecs }).warnings, /skep deploy x-ray/);
    assert.equal(read(both, { deployedSpecs, named: ["x-ray"] }).specs.length, 2);
    assert.equal(read(both, { deployedSpecs: read(both).specs }).specs.length, 2);
  });

  it("checks rules and rates of devices", () => {
    assert.match(
      read({ a: "device_cgroup_rules: ['c 188:* rwm']" }).warnings,
      /without --allow-devices, such as n1/,
    );
    assert.throws(() => read({ a: "device_cgroup_rules: [usb]" }), /such as c 188/);
    assert.throws(
      () => read({ a: "blkio_config: {device_read_bps: [{path: sda, rate: 1}]}" }),
      /below \/dev/,
    );
  });

  describe("profiles", () => {
    const services = {
      a: "depends_on: {b: {condition: service_started, required: false}}",
      b: "profiles: [one]",
      c: "profiles: [one, two], depends_on: [b]",
      d: "profiles: [one]",
    };
    const rows: [Partial<UpContext>, string][] = [
      [{}, "a"],
      [{ profiles: ["one"] }, "b a c d"],
      [{ profiles: ["*"] }, "b a c d"],
      [{ named: ["c"] }, "b a c"],
      [{ profiles: ["two"] }, "services.c needs b, whose profile is not active; add --profile one"],
    ];
    for (const [given, want] of rows) {
      it(`${JSON.stringify(given)}: ${want}`, () => {
        const { model, errors } = read(services, given);
        assert.equal(errors || model.services.map(({ name }) => name).join(" "), want);
      });
    }
  });

  describe("restarts", () => {
    const rows: [own: string, other: string, condition: string][] = [
      ["", "", "any"],
      ["restart: no", "", "none"],
      ["command: seed", "", "on-failure"],
      ["command: serve, expose: [80]", "", "any"],
      ["command: serve", "depends_on: {a: {condition: service_healthy}}", "any"],
      ["command: work, restart: always", "", "any"],
      ["", awaits, "none"],
      ["restart: unless-stopped", awaits, "on-failure"],
      ["restart: no, deploy: {restart_policy: {condition: always}}", "", "any"],
    ];
    for (const [a, b, want] of rows) {
      it(`{${a}} beside {${b}}: ${want}`, () => {
        const { specs, errors, warnings } = read({ a, b });
        assert.equal(errors + warnings, "");
        assert.equal(specs[0]?.TaskTemplate.RestartPolicy?.Condition ?? "any", want);
      });
    }
  });

  describe("takes without a warning", () => {
    const rows: [Services, inSpecs: string][] = [
      [{ a: "scale: 3" }, '"Replicas":3'],
      [{ a: "label_file: labels" }, '"team":"blue"'],
      [{ a: "platform: linux/amd64/v2" }, "node.platform.arch==amd64"],
      [{ a: "runtime: nvidia" }, '"io.skep.gpus":"all"'],
      [{ a: "uts: host, cgroup: host" }, '"io.skep.uts":"host","io.skep.cgroupns":"host"'],
      [{ a: `use_api_socket: true, ${pinned}` }, '"Source":"/var/run/docker.sock"'],
      [
        { a: "mem_limit: 1g, deploy: {resources: {limits: {memory: 1024m}}}" },
        '"MemoryBytes":1073741824',
      ],
      [{ a: "mem_limit: '', cpus: 0, pids_limit: -1, container_name: ''" }, '"Aliases":["a"]'],
      [{ a: "ports: [':443:443', '443:443']" }, '"PublishedPort":443'],
      [
        { a: "ports: [{target: 80, published: 8000-8010, app_protocol: http}]" },
        '"PublishedPort":8000',
      ],
      [{ a: `network_mode: host, ports: ['80:80'], ${pinned}` }, '[{"Target":"host"}]'],
      [{ a: "healthcheck: {test: check, disable: true}" }, '["NONE"]'],
      [{ a: "environment: {SLOT: '{{.Task.Slot}}'}" }, "SLOT={{.Task.Slot}}"],
      [{ a: "labels: {x-price: $$5}" }, '"x-price":"$5"'],
      [{ a: "volumes: [/data]" }, '"Source":"s_a-data-'],
      [{ a: "volumes: [/data], scale: 2" }, '{"Type":"volume","Target":"/data"}'],
      [
        { a: "volumes: [/data]", b: "volumes_from: ['a:ro']" },
        '"ReadOnly":true,"Source":"s_a-data-',
      ],
      [{ a: "", b: "profiles: [p], env_file: gone, user: $UNSET, ipc: 'service:a'" }, "s_a"],
      [{ a: `${socket}, ${pinned}`, b: `${site}, ${pinned}` }, "s_b"],
      [{ [`${"a".repeat(70)}1`]: "", [`${"a".repeat(70)}2`]: "", b_: "" }, '"Aliases":["b_",'],
    ];
    for (const [services, want] of rows) {
      it(JSON.stringify(services), () => {
        const { specs, errors, warnings } = read(services);
        assert.equal(errors + warnings, "");
        assert.ok(JSON.stringify(specs).includes(want), JSON.stringify(specs));
        assert.deepEqual(read(services, { deployedSpecs: specs }).specs, specs);
      });
    }
  });

  describe("options in container labels", () => {
    const stored = (a: string) => readServiceSpec(read({ a }).specs[0]);
    const rows: [keys: string, needsAdmin: boolean][] = [
      ["network_mode: none, cpu_shares: 512, entrypoint: [], pre_stop: [{command: flush}]", false],
      ["ipc: host", true],
      ["uts: host", true],
      ["cgroup: host", true],
    ];
    for (const [keys, needsAdmin] of rows) {
      it(`need a new node, and ${needsAdmin ? "admin" : "no right"}: ${keys}`, () => {
        const names = new StackNames(new Deployer("ci", new Set(["deploy=s"]), []), []);
        assert.equal(
          [...rightsForService(stored(keys), names)].some(({ right }) => right === "admin"),
          needsAdmin,
        );
      });
    }

    it("are checked by the manager", () => {
      assert.throws(() => stored("cpuset: 3-1"), /processors such as/);
      assert.throws(() => stored("mem_limit: 1g, memswap_limit: 8m"), /memory and swap together/);
      assert.throws(() => stored("labels: {io.skep.pre-stop: '[null]'}"), /JSON list/);
      assert.throws(
        () => stored("network_mode: none, x-routes: ['a.test:80']"),
        /no networks, ports or routes/,
      );
    });
  });

  describe("refuses", () => {
    const rows: [Services, RegExp][] = [
      [{ a: "profiles: [p]" }, /choose among p with --profile/],
      [{ a: "profiles: tools" }, /profiles must be a list/],
      [{ a: "", b: "network_mode: 'service:a'" }, /call a by its name/],
      [{ a: "", b: "pid: 'service:a'" }, /cannot share their processes/],
      [
        { a: "network_mode: host", b: "network_mode: host" },
        /a, b reach each other.*node.hostname==n1/,
      ],
      [{ a: socket, b: site }, /would not find b; give each of a, b/],
      [{ a: socket, b: "environment: [VIRTUAL_HOST=a.test]" }, /would not find b/],
      [
        { a: "networks: {default: {ipv4_address: 10.1.0.2}}", b: "command: ping 10.1.0.2" },
        /b uses 10.1.0.2/,
      ],
      [{ a: "", b: "", c: "links: ['a:db']", d: "links: ['b:db']" }, /db would name both b and a/],
      [{ a: "platform: linux/arm64" }, /no node is linux\/arm64/],
      [{ a: "mem_limit: much" }, /must be a size/],
      [{ a: "cpus: 1, deploy: {resources: {limits: {cpus: 2}}}" }, /differs from deploy.resources/],
      [{ a: "volumes_from: ['container:other']" }, /mount the volume by its name/],
      [{ a: "post_start: [{user: root}]" }, /needs a command/],
    ];
    for (const [services, want] of rows) {
      it(JSON.stringify(services), () => assert.match(read(services).errors, want));
    }

    it("no proxy on a single node, and only warns when that has become several", () => {
      const services = { a: socket, b: site };
      const single = read(services, { nodes: nodes.slice(1) });
      const later = read(services, { deployedSpecs: single.specs });
      assert.equal(single.errors + single.warnings + later.errors, "");
      assert.match(later.warnings, /would not find b/);
    });
  });

  describe("a service with the meaning of docker stack deploy", () => {
    const rows: [keys: string, warning: RegExp][] = [
      [
        "command: work, volumes: [/data], platform: linux/amd64, environment: {A: '{{print 1}}'}",
        /^$/,
      ],
      [
        "restart: no, network_mode: none, scale: 2",
        /a \(network_mode, restart, scale\).*--as-compose/,
      ],
      ["container_name: c, entrypoint: [], ipc: host", /a \(container_name, ipc, entrypoint\)/],
      ["network_mode: 'service:b'", /cannot share/],
      ["links: 5, profiles: tools", /links must be a list/],
    ];
    for (const [a, warning] of rows) {
      it(`stays as it is with ${a}`, () => {
        const deployedSpecs = read({ a }, {}, "deploy").specs;
        const { specs, errors, warnings } = read({ a }, { deployedSpecs });
        assert.equal(errors, "");
        assert.deepEqual(specs, deployedSpecs);
        assert.match(warnings, warning);
      });
    }

    it("is not removed for its profile", () => {
      const services = { a: "depends_on: [b]", b: "profiles: [p]" };
      const { errors, untouched } = read(services, {
        deployedSpecs: read(services, {}, "deploy").specs,
      });
      assert.deepEqual([errors, untouched], ["", ["s_b"]]);
    });

    it("gets Compose's meaning with a change, unless that would apply further keys", () => {
      const c = "depends_on: {a: {condition: service_started, restart: true}}";
      const deployedSpecs = read({ a: "", b: "restart: no", c }, {}, "deploy").specs;
      const { model, specs } = read(
        { a: "user: web", b: "user: web, restart: no", c },
        { deployedSpecs },
      );
      const services = deployedSpecs.map((Spec) => ({ Spec }) as ServiceJson);
      const plan = withUpSteps(
        "s",
        model,
        planStack("s", model, specs, { services, networks: [], secrets: [], configs: [] }),
      );
      const labels = plan.services.map(
        ({ spec }) => spec.TaskTemplate.ContainerSpec?.Labels?.["com.docker.compose.service"],
      );
      assert.deepEqual(labels, ["a", undefined, undefined]);
      assert.match(plan.warnings.join(), /c is not restarted with a/);
    });
  });
});
