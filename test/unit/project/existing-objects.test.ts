import type { NetworkJson } from "../../../src/api/wire/network.ts";
import type { ServiceSpecJson } from "../../../src/api/wire/service.ts";
import { checkOrphans } from "../../../src/project/plan/handovers.ts";
import { openNetworkErrors } from "../../../src/project/plan/open-networks.ts";
import {
  hasChanges,
  missingExternals,
  planStack,
  type ServiceStep,
  type StackPlan,
  specToSend,
} from "../../../src/project/plan/plan-stack.ts";
import { compareProjects } from "../../../src/project/plan/same-project.ts";
import type { StackState } from "../../../src/project/specs/stack-state.ts";
import { having, type Parts, partOf, refused, table } from "../../support/tables.ts";
import { read } from "./helpers.ts";

const Labels = { "com.docker.stack.namespace": "s" };
const network: Parts<NetworkJson> = {
  Id: "id1",
  Name: "s_default",
  Scope: "swarm",
  Driver: "overlay",
  Internal: false,
  Attachable: false,
  EnableIPv6: false,
  IPAM: { Config: [{ Subnet: "10.0.1.0/24" }] },
  Options: {},
  Labels,
};
const empty = { services: [], networks: [], secrets: [], configs: [] };
const modelWith = (section: string) =>
  read(`services: {a: {image: x}}\n${section}`, { files: { "/p/c": "x" } }).model;
const plan = (section: string, state: Parts<StackState>) =>
  planStack(
    "s",
    modelWith(section),
    [partOf({ Name: "s_a", Labels: {} })],
    partOf({ ...empty, ...state }),
  );
const stays = having({ networks: [], toEncrypt: undefined, warnings: [] });
const differs = (key: string) =>
  having({ networks: [], warnings: [new RegExp(`as it is \\(different: ${key}\\)`)] });
const encrypts = having({ toEncrypt: ["s_default"], warnings: [] });
const encrypted = "driver_opts: {encrypted: ''}";

table(
  "a network that exists",
  ([keys, given]: [string, Parts<NetworkJson>?]) =>
    plan(`networks: {default: {${keys}}}`, { networks: [{ ...network, ...given }] }),
  {
    "may be as the file has it": [
      ["enable_ipv6: false, ipam: {config: [{subnet: 10.0.1.0/24}]}"],
      stays,
    ],
    "may be a bridge on purpose": [["driver: bridge", { Driver: "bridge" }], stays],
    "keeps its driver": [["driver: bridge"], differs("driver")],
    "stays internal": [["", { Internal: true }], differs("internal")],
    "does not become attachable": [["attachable: true"], differs("attachable")],
    "gets no IPv6": [["enable_ipv6: true"], differs("enable_ipv6")],
    "keeps its subnet": [["ipam: {config: [{subnet: 10.0.2.0/24}]}"], differs("ipam")],
    "keeps its labels": [["labels: [a=b]"], differs("labels")],
    "keeps its options": [["driver_opts: {mtu: '1400'}"], differs("driver_opts.mtu")],
    "stays encrypted": [
      ["", { Options: { encrypted: "" } }],
      having({ warnings: [/stays encrypted/] }),
    ],
    "gets its own encryption besides the swarm's": [
      [encrypted, { Options: { encrypted: "swarm" } }],
      encrypts,
    ],
    "outside of the stack gets encrypted": [[encrypted, { Labels: {} }], encrypts],
    "outside of the stack may rely on the swarm": [
      [encrypted, { Labels: {}, Options: { encrypted: "swarm" } }],
      stays,
    ],
  },
);

table(
  "internal: true",
  ([keys, networks]: [string, Parts<NetworkJson>[]]) =>
    openNetworkErrors(
      "s",
      modelWith(`networks: {default: {internal: true, ${keys}}}`),
      partOf(networks),
    ),
  {
    "is refused for a network with outside access": [
      ["", [network]],
      having([/"name: s_default_internal" in the file;/]),
    ],
    "also needs another subnet": [
      ["ipam: {config: [{subnet: 10.0.1.0/24}]}", [network]],
      having([/and another subnet/]),
    ],
    "works under a new name": [["name: s_default_internal", [network]], []],
    "works for an internal network": [["", [{ ...network, Internal: true }]], []],
  },
);

table(
  "an external network",
  (name: string) =>
    missingExternals(
      modelWith(`networks: {default: {external: true, name: ${name}}}`),
      partOf({ ...empty, networks: [network] }),
    ),
  {
    "is found by its id": ["id1", []],
    "must exist": ["id2", having([/could not be found/])],
  },
);

table(
  "a config with the same data",
  (keys: string) =>
    plan(`configs: {c: {file: c, ${keys}}}`, {
      configs: [{ Version: {}, Spec: { Name: "s_c", Labels, Data: btoa("x") } }],
    }).configs[0]?.action,
  {
    "is kept": ["", "keep"],
    "changes when it becomes a template": ["template_driver: golang", "changed"],
  },
);

const step = { spec: {}, present: { Spec: { TaskTemplate: { ForceUpdate: 2 } } }, changes: [] };

table(
  "a plan with --prune",
  (given: Parts<StackPlan>) => hasChanges(partOf({ ...empty, orphans: [], ...given }), true),
  {
    "may change nothing": [{ services: [step] }, false],
    "may only remove a service": [{ orphans: [{}] }, true],
    "may only encrypt a network": [{ toEncrypt: ["n"] }, true],
    "may only run a job again": [{ services: [{ ...step, runsAgain: true }] }, true],
  },
);

table(
  "the count of forced updates",
  (given: Parts<ServiceStep>) => specToSend(partOf({ ...step, ...given })).TaskTemplate.ForceUpdate,
  {
    "stays as it is": [{}, 2],
    "grows for a job that runs again": [{ runsAgain: true }, 3],
  },
);

const writer = (Image: string) =>
  partOf<ServiceSpecJson>({
    Name: "old",
    Mode: {},
    TaskTemplate: { ContainerSpec: { Image, Mounts: [{ Type: "volume", Source: "data" }] } },
  });

table(
  "a writer of an orphan's volume",
  (given: Parts<ServiceStep>) =>
    checkOrphans(
      partOf({ services: [{ name: "new", ...given }], orphans: [{ Spec: writer("db") }] }),
    ),
  {
    "is refused if it is the same program": [{ spec: writer("db") }, refused(/to run both/)],
    "gets a warning if it is another": [
      { spec: writer("backup") },
      having([/^service new would write .* beside service old/]),
    ],
    "may go on writing": [{ spec: writer("db"), present: { Spec: writer("db") } }, []],
  },
);

/** Each service is written as "name program command". */
const traits = (services: string[]) => ({
  place: undefined,
  services: services.map((text) => {
    const [name = "", program = name, command = ""] = text.split(" ");
    return { name, program, command };
  }),
});

table(
  "files from an unknown place",
  ([running, next]: [string[], string[]]) =>
    compareProjects(
      { ...traits(running), place: partOf({ RepositoryMarks: ["root:1"] }) },
      traits(next),
    ),
  {
    "may rename a service": [[["a node shop"], ["b node shop"]], "same"],
    "differ by another name and command": [[["a node shop"], ["b node wiki"]], "other"],
    "may only remove services": [[["shop", "db"], ["db"]], "same"],
    "may replace some services": [
      [
        ["shop", "mail"],
        ["shop", "queue"],
      ],
      "same",
    ],
    "show no kinship by a common program": [
      [
        ["shop", "store redis"],
        ["wiki", "store redis"],
      ],
      "other",
    ],
    "are judged by common services if no others run": [
      [
        ["db", "redis"],
        ["db", "valkey"],
      ],
      "same",
    ],
  },
);

table(
  "the default network of a stack",
  ([keys, given]: [string, Parts<NetworkJson>]) =>
    plan(`networks: {default: {${keys}}}`, { networks: [{ ...network, ...given }] }),
  {
    "is created beside another one": [
      ["driver_opts: {encrypted: 'true'}", { Name: "other", Internal: true }],
      having({ networks: [{ Name: "s_default" }], toEncrypt: undefined, warnings: [] }),
    ],
    "stays a bridge": [["", { Driver: "bridge" }], having({ warnings: [/stays a bridge/] })],
    "gets no warning for the same options": [
      ["driver_opts: {a: b, encrypted: 'true'}", { Options: { a: "b", encrypted: "true" } }],
      having({ warnings: [] }),
    ],
    "gets one for another value of a label": [
      ["labels: {a: b}", { Labels: { ...Labels, a: "c" } }],
      having({ warnings: [/different: labels/] }),
    ],
  },
);
