import assert from "node:assert/strict";
import { nameServersOf } from "../../../src/model/task-options.ts";
import { validateServiceSpec } from "../../../src/model/validate/service.ts";
import { draftSpecs } from "../../../src/project/plan/check-project.ts";
import type { Purpose } from "../../../src/project/schema/check-project.ts";
import { noContext, type UpContext } from "../../../src/project/semantics/draft.ts";
import { readStack } from "../../../src/project/semantics/read-stack.ts";
import { networkRequests } from "../../../src/project/specs/stack-objects.ts";
import { readServiceSpec } from "../../../src/rest/translate/services/service-spec.ts";

/** The keys of the services a and b besides their image, the rest of the file, and what flags add. */
interface File {
  readonly a?: string;
  readonly b?: string;
  readonly rest?: string;
  readonly context?: Partial<UpContext>;
}
type Row = readonly [refused: File, advice: RegExp, ...followed: File[]];

const nodes = ["n1", "n2"].map((hostname) => ({ hostname, architecture: "x86_64" }));
const fixed = "networks: {default: {ipv4_address: 10.1.0.2}}";
const pin = "deploy: {placement: {constraints: [node.hostname==n1]}}";
const socket = "volumes: [/var/run/docker.sock:/var/run/docker.sock]";
const site = "labels: [traefik.enable=true]";
const volume = "volumes: ['v:/v']";
const limit = (text: string) => ({ a: `deploy: {resources: {${text}}}` });

function read(
  { a = "", b = "", rest = "volumes: {v: {}}", context }: File,
  purpose: Purpose = "up",
) {
  const text = `services:\n  a: {image: x, ${a}}\n  b: {image: x, ${b}}\n${rest}`;
  const { model, problems } = readStack(
    [{ file: "f.yml", text }],
    "/p",
    () => undefined,
    { readBytes: () => undefined },
    purpose,
    { ...noContext, stack: "s", nodes, ...context },
  );
  const [errors = "", warnings = ""] = [problems.errors, problems.warnings].map((list) =>
    list.map(({ message }) => message).join("\n"),
  );
  return { model, errors, warnings };
}

const specsOf = (file: File, purpose?: Purpose) =>
  draftSpecs("s", read(file, purpose).model).map((json) => readServiceSpec(json));

const ofDeploy: readonly Row[] = [
  [
    { a: fixed, b: "environment: [DB=10.1.0.2]" },
    /let it use the name a/,
    { a: fixed, b: "environment: [DB=a]" },
  ],
  [
    { a: fixed, b: "extra_hosts: ['db:10.1.0.2']" },
    /from its extra_hosts to the aliases of a/,
    { a: "networks: {default: {ipv4_address: 10.1.0.2, aliases: [db]}}" },
  ],
  [
    { b: "dns: c" },
    /write an IP address, or a service of this project/,
    { b: "dns: 192.0.2.1" },
    { b: "dns: a" },
  ],
  [
    { b: "dns: a, networks: [n]", rest: "networks: {n: {}}" },
    /give both a common network/,
    { b: "dns: a, networks: [n, default]", rest: "networks: {n: {}}" },
  ],
  [{ b: "dns: a, network_mode: host" }, /and no network_mode/, { b: "dns: a" }],
  [{ b: "pid: 'service:a'" }, /use pid: host/, { a: `pid: host, ${pin}`, b: `pid: host, ${pin}` }],
  [{ b: "ipc: 'service:a'" }, /must be private or host/, { b: "ipc: private" }, { b: "ipc: host" }],
  [{ b: "network_mode: 'service:a'" }, /remove the key and call a by its name/, {}],
  [
    { a: "network_mode: host, networks: [default]" },
    /remove one/,
    { a: "network_mode: host" },
    { a: "networks: [default]" },
  ],
  [
    { a: "network_mode: host", b: "network_mode: host" },
    /give each deploy.placement.constraints: \[node.hostname==n1\]/,
    { a: `network_mode: host, ${pin}`, b: `network_mode: host, ${pin}` },
  ],
  [
    { a: socket, b: site },
    /give each of a, b .*node.hostname==n1.*or replace the proxy by x-routes/,
    { a: `${socket}, ${pin}`, b: `${site}, ${pin}` },
    { b: `${site}, x-routes: ['b.test:80']` },
  ],
  [
    { a: "external_links: ['other:db']" },
    /give it that alias on a common network/,
    { a: "external_links: [other]" },
    {},
  ],
  [{ a: "links: ['b:a']" }, /choose another alias/, { a: "links: ['b:c']" }],
  [{ a: "runtime: kata" }, /remove the key/, {}],
  [
    { a: "platform: linux/s390x" },
    /remove the key, or add such a node/,
    {},
    { a: "platform: linux/s390x", context: { nodes: [{ hostname: "z", architecture: "s390x" }] } },
  ],
  [
    { a: "scale: 2, deploy: {replicas: 3}" },
    /remove one/,
    { a: "scale: 2" },
    { a: "deploy: {replicas: 3}" },
  ],
  [
    { a: `mem_limit: 1g, ${limit("limits: {memory: 2g}").a}` },
    /remove one/,
    { a: "mem_limit: 1g" },
    limit("limits: {memory: 2g}"),
  ],
  [
    { b: "volumes_from: [a]" },
    /list the paths that it shares under its volumes/,
    { a: "volumes: [/data]", b: "volumes_from: [a]" },
  ],
  [
    { b: "volumes_from: ['container:c']" },
    /mount the volume by its name/,
    { b: volume, rest: "volumes: {v: {external: true}}" },
  ],
  [
    { a: volume, rest: "volumes: {v: {driver_opts: {type: none, o: bind, device: ./d}}}" },
    /remove its driver_opts, or mount .\/d:\/v instead/,
    { a: volume },
    { a: "volumes: ['./d:/v']" },
  ],
  [
    { a: "profiles: [p]", b: "depends_on: [a]" },
    /add --profile p/,
    { a: "profiles: [p]", b: "depends_on: [a]", context: { profiles: ["p"] } },
  ],
  [
    { a: "pull_policy: often" },
    /always, missing, never, build or a period/,
    ...["always", "missing", "never", "daily"].map((one) => ({ a: `pull_policy: ${one}` })),
  ],
  [
    { a: "post_start: [{command: id, privileged: true}]" },
    /capability under cap_add/,
    { a: "post_start: [{command: id}], cap_add: [NET_ADMIN]" },
  ],
  [
    { a: "ports: ['80:80'], deploy: {endpoint_mode: dnsrr}" },
    /requires ports of mode host/,
    { a: "ports: [{target: 80, published: 80, mode: host}], deploy: {endpoint_mode: dnsrr}" },
  ],
];

const ofStackDeploy: readonly Row[] = [
  [{ a: "cpus: 1" }, /set deploy.resources.limits.cpus/, limit("limits: {cpus: 1}")],
  [{ a: "mem_limit: 1g" }, /set deploy.resources.limits.memory/, limit("limits: {memory: 1g}")],
  [
    { a: "mem_reservation: 1g" },
    /set deploy.resources.reservations.memory/,
    limit("reservations: {memory: 1g}"),
  ],
  [{ a: "pids_limit: 9" }, /set deploy.resources.limits.pids/, limit("limits: {pids: 9}")],
  [{ b: "volumes_from: [a]" }, /name a volume and mount it in both/, { a: volume, b: volume }],
  [
    { a: "volume_driver: d" },
    /under the top-level volumes/,
    { a: volume, rest: "volumes: {v: {driver: d}}" },
  ],
];

describe("the advice of a refused compose file", () => {
  for (const [purpose, rows] of [
    ["up", ofDeploy],
    ["deploy", ofStackDeploy],
  ] as const) {
    for (const [refused, advice, ...followed] of rows) {
      it(`leads from ${[refused.a, refused.b].filter(Boolean).join(" and ")} to a file that client and manager take`, () => {
        assert.match(read(refused, purpose).errors, advice);
        for (const file of followed) {
          assert.equal(read(file, purpose).errors, "");
          for (const spec of specsOf(file, purpose)) validateServiceSpec(spec);
        }
      });
    }
  }
});

describe("files that need no advice", () => {
  it("have a service as their name server, by its address or its name", () => {
    for (const server of ["10.1.0.2", "a"]) {
      const task = specsOf({ a: fixed, b: `dns: [${server}, 192.0.2.1]` })[1]?.task;
      assert.deepEqual(nameServersOf(task), ["a", "192.0.2.1"]);
      assert.deepEqual(task?.container?.dns?.nameservers ?? [], []);
    }
  });

  for (const [key, subnets, warning] of [
    ["enable_ipv6: true,", ["10.1.0.0/24", "fd00::/64"], /^$/],
    ["enable_ipv6: false,", ["10.1.0.0/24"], /^$/],
    ["", ["10.1.0.0/24"], /fd00::\/64 is used only with enable_ipv6: true/],
  ] as const) {
    it(`list an IPv6 subnet with ${key || "no word on IPv6"}`, () => {
      const { model, warnings } = read({
        rest: `networks: {default: {${key} ipam: {config: [{subnet: 10.1.0.0/24}, {subnet: "fd00::/64"}]}}}`,
      });
      assert.deepEqual(
        networkRequests("s", model)[0]?.IPAM?.Config?.map(({ Subnet }) => Subnet),
        subnets,
      );
      assert.match(warnings, warning);
    });
  }
});
