import { must } from "../../../src/base/assert.ts";
import { exportStack } from "../../../src/project/export/export-stack.ts";
import { configOf, configText } from "../../../src/project/export/print-config.ts";
import { serviceSpecOf } from "../../../src/project/specs/stack-service.ts";
import { type SkepFlags, withSkepLabels } from "../../../src/project/values/skep-labels.ts";
import { having, partOf, refused, table } from "../../support/tables.ts";
import { read } from "./helpers.ts";

function specOf(keys: string) {
  const { model } = read(
    `services: {a: {image: x, ${keys}}}\nvolumes: {own: {driver: local}, tuned: {driver_opts: {type: tmpfs}}, plain: {}, other: {external: true}}`,
  );
  return serviceSpecOf("s", must(model.services[0], "a service"), model, {
    secrets: new Map(),
    configs: new Map(),
  });
}
const container = (ContainerSpec: object) => having({ ContainerSpec });

table("the task of a compose service", (keys: string) => specOf(keys).TaskTemplate, {
  "has only the default network": [
    "",
    having({
      RestartPolicy: undefined,
      Networks: [{ Target: "s_default" }],
      ContainerSpec: { Mounts: undefined, DNSConfig: undefined },
    }),
  ],
  "always restarts on request": [
    "restart: always",
    having({ RestartPolicy: { Condition: "any" } }),
  ],
  "has name servers alone": [
    "dns: 10.0.0.1",
    container({ DNSConfig: { Nameservers: ["10.0.0.1"] } }),
  ],
  "has search domains alone": ["dns_search: test", container({ DNSConfig: { Search: ["test"] } })],
  "has resolver options alone": [
    "dns_opt: [rotate]",
    container({ DNSConfig: { Options: ["rotate"] } }),
  ],
  "has sorted limits": [
    "ulimits: {core: 1, nofile: 2}",
    container({ Ulimits: [{ Name: "core" }, { Name: "nofile" }] }),
  ],
  "has sorted secrets, also in variables": [
    "secrets: [a, {source: b, env: KEY}]",
    container({ Secrets: [{ SecretName: "s_a" }, { File: { Name: /KEY/ } }] }),
  ],
});

const bind = "type: bind, source: /a";

table(
  "the mount of a compose service",
  (keys: string) =>
    specOf(`volumes: [{target: /m, ${keys}}]`).TaskTemplate.ContainerSpec?.Mounts?.[0],
  {
    "may create its source": [
      `${bind}, bind: {create_host_path: true}`,
      having({ BindOptions: { CreateMountpoint: true } }),
    ],
    "may leave out submounts": [
      `${bind}, bind: {recursive: disabled}`,
      having({ BindOptions: { NonRecursive: true } }),
    ],
    "may make submounts read-only": [
      `${bind}, read_only: true, bind: {recursive: readonly}`,
      having({ BindOptions: { ReadOnlyForceRecursive: true } }),
    ],
    "does not do so if it is writable": [
      `${bind}, bind: {recursive: readonly}`,
      having({ BindOptions: { ReadOnlyForceRecursive: undefined } }),
    ],
    "has the size of a tmpfs": [
      "type: tmpfs, tmpfs: {size: 1k}",
      having({ TmpfsOptions: { SizeBytes: 1024 } }),
    ],
    "has a driver and a subpath": [
      "type: volume, source: own, volume: {subpath: a}",
      having({ VolumeOptions: { Subpath: "a", DriverConfig: { Name: "local" } } }),
    ],
    "has options without a driver": [
      "type: volume, source: tuned",
      having({ VolumeOptions: { DriverConfig: { Options: { type: "tmpfs" } } } }),
    ],
  },
);

table(
  "Skep's labels of a compose service",
  (keys: string) =>
    Object.entries(specOf(keys).Labels)
      .filter(([key]) => key.startsWith("skep."))
      .join(),
  {
    "are none by default": ["", ""],
    "turn the access log on": ["x-access-log: true", /log,true$/],
    "turn the probe off": ["deploy: {update_config: {x-probe: false}}", /probe,false$/],
  },
);

table(
  "the value of a flag's label",
  (flags: SkepFlags) => Object.values(withSkepLabels({}, flags)),
  {
    "is none for what is turned off": [{ autoscale: "off", rebalance: "manual" }, []],
    "is a policy": [{ autoscale: "min=1,max=2,cpu=70" }, ["min=1,max=2,cpu=70"]],
    "is a share": [{ updateCanary: "10%" }, ["10%"]],
    "is a word": [{ rebalance: "auto" }, ["auto"]],
    "is a duration": [{ stopDelay: "1s", stopDrainPeriod: "2s" }, ["1s", "2s"]],
    "is no wrong policy": [{ autoscale: "x" }, refused(/--autoscale/)],
    "is no wrong delay": [{ stopDelay: "x" }, refused(/--stop-delay/)],
    "is no wrong period": [{ stopDrainPeriod: "x" }, refused(/--stop-drain-period/)],
  },
);

table(
  "an exported service, when it is read again,",
  (keys: string) => {
    const { model } = read(
      exportStack("s", partOf({ services: [{ Spec: specOf(keys) }], networks: [] })),
    );
    return { ...model.services[0]?.fields, declared: Object.values(model.volumes) };
  },
  {
    "keeps its dollar signs": ["user: a$$b", having({ user: "a$b" })],
    "keeps its aliases": [
      "networks: {default: {aliases: [b]}}",
      having({ networks: { default: { aliases: ["b"] } } }),
    ],
    "declares its own volume once": [
      "volumes: ['plain:/a', 'plain:/b']",
      having({ declared: [{ external: undefined }], volumes: [{ volume: undefined }, {}] }),
    ],
    "keeps the labels of an external volume's mount": [
      "volumes: [{type: volume, source: other, target: /a, volume: {labels: {a: b}}}]",
      having({ declared: [{ external: true }], volumes: [{ volume: { labels: { a: "b" } } }] }),
    ],
  },
);

table(
  "the printed configuration",
  (text: string) =>
    configText(read(text).model)
      .match(/\w+(?=:)/g)
      ?.join(" "),
  {
    "has its sections in Docker's order": [
      "networks: {k: {}}\nservices: {a: {image: x}}",
      "version services a image networks k",
    ],
    "sorts other keys by name": [
      "services: {a: {working_dir: /, volumes: [], user: u, image: x}}",
      "version services a image user volumes working_dir",
    ],
  },
);

table(
  "printed dependencies",
  (keys: string) => configOf(read(`services: {a: {image: x, ${keys}}, b: {image: x}}`).model),
  {
    "stay a list without conditions": [
      "depends_on: [b]",
      having({ services: { a: { depends_on: ["b"] } } }),
    ],
  },
);
