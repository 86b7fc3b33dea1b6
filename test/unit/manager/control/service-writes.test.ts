import { must } from "../../../../src/base/assert.ts";
import type { ServiceInput } from "../../../../src/gen/skep/Service.ts";
import type { ServiceSpec } from "../../../../src/gen/skep/ServiceSpec.ts";
import type { TaskSpecInput } from "../../../../src/gen/skep/TaskSpec.ts";
import type { WriteContext } from "../../../../src/manager/control/admission.ts";
import { limitWarnings } from "../../../../src/manager/control/limit-warnings.ts";
import { rollbackSpecOf } from "../../../../src/manager/control/rollback-spec.ts";
import { resolveReferences } from "../../../../src/manager/control/service-references.ts";
import { writeRollback, writeUpdate } from "../../../../src/manager/control/write-service.ts";
import type { Transaction } from "../../../../src/store/store-view.ts";
import { aNetwork, aService, aServiceSpec, aTaskSpec } from "../../../support/fakes/builders.ts";
import { aFile, aHost, stateWith } from "../../../support/fakes/states.ts";
import { accepted, having, refused, table } from "../../../support/tables.ts";

table(
  "the references of a service",
  (task: TaskSpecInput) =>
    resolveReferences(
      stateWith({ network: [aNetwork()] }),
      aServiceSpec({ task }),
    ).task?.networks.map(({ target }) => target),
  {
    "become ids": [{ networks: [{ target: "backend" }] }, ["network1"]],
    "keep the host's network": [{ networks: [{ target: "host" }] }, ["host"]],
    "may not name a network twice": [
      { networks: [{ target: "backend" }, { target: "network1" }] },
      refused(/more than once/),
    ],
    "are listed by name or id if missing": [
      { container: { secrets: [{ secretId: "1", secretName: "a" }, { secretId: "2" }] } },
      refused(/secrets not found: a, 2$/),
    ],
  },
);

table(
  "the warnings about a memory limit",
  (lacking: string[]) =>
    limitWarnings(
      stateWith({
        node: lacking.map((name, n) => aHost(n, { lackingControllers: { names: [name] } })),
      }),
      aServiceSpec({ task: { resources: { limits: { memoryBytes: 1 } } } }),
    ),
  {
    "ignore other controllers": [["cpu"], []],
    "name the node that discards it": [["cpu", "memory"], having([/on host1, where/])],
    "count nodes beyond the third": [
      Array(5).fill("memory"),
      having([/host0, host1, host2 and 2 more,/]),
    ],
  },
);

table(
  "the iteration of a scheduled job",
  (forceUpdate: number) => {
    const job = {
      replicatedJob: {},
      annotations: { name: "web", labels: { "skep.schedule": "0 * * * *" } },
    };
    const stored = aService({ spec: aServiceSpec(job), jobStatus: { jobIteration: { index: 4 } } });
    const tx = stateWith({ service: [stored] });
    const spec = aServiceSpec({ ...job, task: aTaskSpec({ forceUpdate }) });
    writeUpdate(
      tx,
      must(tx.get("service", stored.id), "the job"),
      { spec, registryAuthFrom: "" },
      { admissions: [], nowMs: 0 },
    );
    return tx.get("service", stored.id)?.jobStatus?.jobIteration?.index;
  },
  { "stays in a plain update": [0, 4], "advances in a forced one": [1, 5] },
);

const withAuth = (registryAuth: string) =>
  aServiceSpec({ task: { container: { image: "web:1", registryAuth } } });
const withSecret = (secretName: string, name = "file") =>
  aServiceSpec({
    task: { container: { secrets: [{ secretId: "id-key", secretName, file: { name } }] } },
  });

/** Without a spec, it rolls back. */
function write(tx: Transaction, spec: ServiceSpec | null, context: WriteContext): string[] {
  const service = must(tx.get("service", "service1"), "the service");
  return spec
    ? writeUpdate(tx, service, { spec, registryAuthFrom: "" }, context)
    : writeRollback(tx, service, rollbackSpecOf(tx, service).spec, context);
}

table(
  "the update of a service",
  ([given, spec]: [ServiceInput, ServiceSpec | null]) => {
    const tx = stateWith({ service: [aService(given)], secret: [aFile("key", "\0")] });
    write(tx, spec, { admissions: [], nowMs: 0 });
    return tx.get("service", "service1");
  },
  {
    "keeps credentials that are not sent again": [
      [{ spec: withAuth("old") }, withAuth("")],
      having({ spec: { task: { container: { registryAuth: "old" } } } }),
    ],
    "takes new ones": [
      [{ spec: withAuth("old") }, withAuth("new")],
      having({ spec: { task: { container: { registryAuth: "new" } } } }),
    ],
    "starts no run of a job": [[{}, aServiceSpec()], having({ jobStatus: null })],
    "may keep its published port": [
      [
        { endpoint: { ports: [{ publishedPort: 80 }] } },
        aServiceSpec({ endpoint: { ports: [{ publishedPort: 80 }] } }),
      ],
      accepted,
    ],
    "may not misname a secret": [[{}, withSecret("other")], refused(/is that of the secret key/)],
    "may keep such a name": [[{ spec: withSecret("other") }, withSecret("other")], accepted],
    "may roll back to it": [[{ previousSpec: withSecret("other") }, null], accepted],
    "may not make a variable of a binary secret": [
      [{}, withSecret("key", "env:KEY")],
      refused(/cannot be the variable KEY/),
    ],
  },
);

table(
  "an admission",
  (spec: ServiceSpec | null) => {
    const tx = stateWith({ service: [aService({ previousSpec: aServiceSpec() })] });
    return write(tx, spec, {
      nowMs: 0,
      admissions: [
        {
          adjust: (_view, wanted) => ({ spec: wanted, warnings: ["adjusted"] }),
          record: (_tx, _service, { isRollback }) => ({
            warnings: [isRollback ? "rollback" : "update"],
          }),
        },
      ],
    });
  },
  {
    "adjusts and records an update": [aServiceSpec(), ["adjusted", "update"]],
    "only records a rollback": [null, ["rollback"]],
  },
);
