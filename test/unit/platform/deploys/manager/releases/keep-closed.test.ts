import { must } from "../../../../../../src/base/assert.ts";
import type { PortConfigInput } from "../../../../../../src/gen/skep/PortConfig.ts";
import { cloudMetadataLabel } from "../../../../../../src/model/networks/cloud-metadata.ts";
import { keepClosed } from "../../../../../../src/platform/deploys/manager/releases/keep-closed.ts";
import { aTaskSpec } from "../../../../../support/fakes/builders.ts";
import { aHost, aNamedService, stateWith } from "../../../../../support/fakes/states.ts";
import { table } from "../../../../../support/tables.ts";

interface Version {
  readonly port?: PortConfigInput;
  readonly image?: string;
  readonly hostIpLabel?: string;
  readonly metadata?: string;
  readonly isNew?: boolean;
}

type Given = [current: Version, restored: Version, answer?: string];

const serviceOf = ({ port, image = "postgres:17", hostIpLabel, metadata, isNew }: Version) => ({
  ...aNamedService("shop_db", {
    annotations: { labels: hostIpLabel ? { "skep.host-ip": hostIpLabel } : {} },
    task: aTaskSpec({
      container: { image, labels: metadata ? { [cloudMetadataLabel]: metadata } : {} },
    }),
    endpoint: { ports: port ? [{ targetPort: 5432, publishedPort: 5432, ...port }] : [] },
  }),
  blocksMetadataByDefault: isNew ?? false,
});

function rollBack([current, restored, answer]: Given) {
  const node = [aHost(1, { addresses: { ips: ["203.0.113.7"] } })];
  const view = stateWith({ node, service: [serviceOf(current)] });
  return keepClosed(view, must(serviceOf(restored).spec, "a spec"), (name) => name === answer);
}

const [open, local] = [{ port: {} }, { port: { hostIp: "127.0.0.1" } }];
table(
  "the addresses of a port after a rollback, and the number of warnings",
  (given: Given) => {
    const { spec, warnings } = rollBack(given);
    return [spec.endpoint?.ports.map(({ hostIp = "*" }) => hostIp), warnings.length];
  },
  {
    "a bound port stays bound": [
      [local, open],
      [["127.0.0.1"], 1],
    ],
    "also if it was public on purpose": [
      [local, { port: { hostIp: "0.0.0.0" } }],
      [["127.0.0.1"], 1],
    ],
    "an unpublished port stays unpublished": [
      [{}, open],
      [[], 1],
    ],
    "an open port stays open": [
      [{ port: { hostIp: "0.0.0.0" } }, open],
      [["*"], 0],
    ],
    "a closed port comes back": [
      [{}, local],
      [["127.0.0.1"], 0],
    ],
    "an answer opens it": [
      [local, open, "port:db"],
      [["*"], 0],
    ],
    "a web server's port opens": [
      [local, { ...open, image: "nginx:1" }],
      [["*"], 0],
    ],
  },
);

table(
  "the address label after a rollback",
  (hostIpLabel: string) =>
    rollBack([local, { ...open, hostIpLabel }]).spec.annotations?.labels["skep.host-ip"],
  {
    "is gone if it would open the port": ["*:5432", undefined],
    "keeps its other entries": ["*:5432,127.0.0.1:9187", "127.0.0.1:9187"],
  },
);

const [allowed, closed] = [{ metadata: "true" }, { metadata: "false" }];
table(
  "the metadata label after a rollback, and the warning",
  (given: Given) => {
    const { spec, warnings } = rollBack(given);
    return [
      spec.task?.container?.labels[cloudMetadataLabel],
      /still cannot|loses|keeps|again/.exec(warnings.join())?.[0],
    ];
  },
  {
    "a closed service stays closed": [
      [closed, {}],
      ["false", "still cannot"],
    ],
    "a revoked permission stays revoked": [
      [{ ...closed, isNew: true }, allowed],
      ["false", "still cannot"],
    ],
    "one that a deploy has only omitted returns": [
      [{ isNew: true }, allowed],
      ["true", "again"],
    ],
    "so does a revoked one, if the rollback is about nothing else": [
      [closed, allowed, "metadata:shop_db"],
      ["true", "again"],
    ],
    "but not an access that had no label": [
      [closed, {}, "metadata:shop_db"],
      ["false", "still cannot"],
    ],
    "the label of a service that was never closed stays": [
      [allowed, {}],
      ["true", undefined],
    ],
    "a permission stays": [
      [allowed, allowed],
      ["true", undefined],
    ],
    "also if the earlier version has no label": [
      [{ ...allowed, isNew: true }, {}],
      ["true", "keeps"],
    ],
    "its loss is reported": [
      [{ ...allowed, isNew: true }, closed],
      ["false", "loses"],
    ],
    "a new service needs no label": [
      [{ ...closed, isNew: true }, {}],
      [undefined, undefined],
    ],
    "a service that was never closed stays open": [
      [{}, {}],
      [undefined, undefined],
    ],
  },
);
