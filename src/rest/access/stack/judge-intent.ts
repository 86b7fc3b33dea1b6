import { stackLabel } from "../../../api/syntax/stack-label.ts";
import type { ServiceSpec } from "../../../gen/skep/ServiceSpec.ts";
import type { ClusterApi } from "../../backend/cluster-api.ts";
import type { Intent } from "../../backend/deploy-intent.ts";
import { noFilters } from "../../translate/cluster/list-filters.ts";
import { type Annotated, type Deployer, nameOf } from "./deployer.ts";
import { judgeBuild } from "./judge-build.ts";
import { judgePreview, readStackNames } from "./judge-service.ts";
import { networkNeeds } from "./spec-needs.ts";

/** Throws a Refusal with all rights that the deploy would lack. It allows nothing: builds and releases are judged again. */
export async function judgeIntent(
  cluster: ClusterApi,
  deployer: Deployer,
  intent: Intent,
): Promise<void> {
  const { stack, envFrom, changed, unchanged } = intent;
  const judgeAll = async (specs: readonly ServiceSpec[], lenient: Deployer) => {
    for (const spec of specs) await judgePreview(cluster, lenient, spec);
  };
  const needs = [
    { right: `deploy=${stack}`, action: `access the stack ${stack}` },
    ...(await deployer.missingFor(stack, async (lenient) => {
      if (envFrom !== "") lenient.requireVariables(envFrom);
      for (const build of intent.builds) await judgeBuild(cluster, lenient, build);
      await judgeNewObjects(cluster, lenient, intent);
      await judgeAll(changed, lenient);
    })),
  ];
  if (deployer.has(needs)) return;
  // One grant shall do for the next change too. What an administrator gave a service is no reason to ask for "admin".
  const later = await deployer.missingFor(stack, (lenient) => judgeAll(unchanged, lenient));
  deployer.require([...needs, ...later.filter(({ right }) => right !== "admin")]);
}

async function judgeNewObjects(
  cluster: ClusterApi,
  deployer: Deployer,
  { stack, changed, networks, files }: Intent,
): Promise<void> {
  const names = await readStackNames(cluster, deployer);
  const filters = noFilters;
  const present = {
    service: (await cluster.listServices({ filters })).services,
    network: (await cluster.listNetworks({ filters })).networks,
    secret: (await cluster.listSecrets({ filters })).secrets,
    config: (await cluster.listConfigs({ filters, dataBytesMax: 1 })).configs,
  };
  const isNew = (kind: keyof typeof present, spec: Annotated) =>
    !present[kind].some((one) => nameOf(one.spec) === nameOf(spec));
  const specOf = (name: string) => ({ annotations: { name, labels: { [stackLabel]: stack } } });
  for (const [kind, specs] of [
    ["service", changed],
    ["network", networks],
    ["secret", files.secret.map(specOf)],
    ["config", files.config.map(specOf)],
  ] as const) {
    for (const spec of specs) if (isNew(kind, spec)) deployer.require(names.needsOfNew(kind, spec));
  }
  for (const spec of networks) if (isNew("network", spec)) deployer.require(networkNeeds(spec));
}
