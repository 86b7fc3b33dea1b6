import { posix } from "node:path";
import type { AdoptionItem } from "../../../gen/skep/AdoptionItem.ts";
import type { DockerFile } from "../../../gen/skep/DockerFile.ts";
import type { DockerSwarm } from "../../../gen/skep/DockerSwarm.ts";
import type { DockerEngine, Labels } from "./docker-engine.ts";
import { projectKindOf } from "./project.ts";

interface Service {
  readonly ID: string;
  readonly Spec: {
    readonly Name: string;
    readonly Labels: Labels;
    readonly Mode?: {
      readonly Replicated?: { readonly Replicas?: number };
      readonly Global?: object;
    };
    readonly TaskTemplate: {
      readonly Placement?: { readonly Constraints?: readonly string[] };
      readonly ContainerSpec?: {
        readonly Secrets?: readonly { SecretName: string; File?: { Name: string } }[];
        readonly Configs?: readonly { ConfigName: string }[];
      };
    };
  };
}

interface FileObject {
  readonly Spec: { Name: string; Labels: Labels; Data?: string; Templating?: { Name: string } };
}

interface Node {
  readonly ID: string;
  readonly Spec: { readonly Labels: Labels };
  readonly Description?: { readonly Hostname?: string };
}

interface Task {
  readonly ServiceID: string;
  readonly NodeID?: string;
  readonly DesiredState: string;
}

/** Queries a Docker Swarm manager for the stack's nodes, secrets and configs. `items` contains warnings. */
export async function scanDockerSwarm(
  docker: DockerEngine,
  project: string,
): Promise<{ swarm: DockerSwarm; items: AdoptionItem[] }> {
  const all = await docker.json<Service[]>("/services");
  const services = all.filter(({ Spec }) => projectKindOf(project, Spec.Labels) === "stack");
  const listIfDeployed = async <T>(path: string) =>
    services.length === 0 ? [] : docker.json<T[]>(path);
  const [nodes, tasks, secrets, configs] = await Promise.all([
    docker.json<Node[]>("/nodes"),
    listIfDeployed<Task>("/tasks"),
    listIfDeployed<FileObject>("/secrets"),
    listIfDeployed<FileObject>("/configs"),
  ]);
  const desiredTasks = tasks.filter(
    (task) => task.DesiredState === "running" && services.some(({ ID }) => ID === task.ServiceID),
  );
  const secretUses = services.flatMap(({ Spec }) =>
    (Spec.TaskTemplate.ContainerSpec?.Secrets ?? []).map(({ SecretName: name, File }) => ({
      name,
      service: Spec.Name,
      path: posix.resolve("/run/secrets", File?.Name ?? name),
    })),
  );
  const configNames = services
    .flatMap(({ Spec }) => Spec.TaskTemplate.ContainerSpec?.Configs ?? [])
    .map(({ ConfigName }) => ConfigName);
  // Only external secrets and configs are needed: a deploy creates the stack's own from the project files.
  const external = (objects: readonly FileObject[], used: readonly string[]): DockerFile[] =>
    objects
      .filter(({ Spec }) => used.includes(Spec.Name) && projectKindOf(project, Spec.Labels) === "")
      .map(({ Spec }) => ({
        name: Spec.Name,
        labels: { ...Spec.Labels },
        data: Buffer.from(Spec.Data ?? "", "base64"),
        templateDriver: Spec.Templating?.Name ?? "",
      }));
  const secretNames = secretUses.map(({ name }) => name);
  const swarm = {
    nodes: nodes.map(({ ID: id, Spec, Description }) => ({
      id,
      hostname: Description?.Hostname ?? id,
      labels: { ...Spec.Labels },
      hasTasks: desiredTasks.some(({ NodeID }) => NodeID === id),
    })),
    hasServices: services.length > 0,
    wantsTasks: services.some(({ Spec: { Mode } }) => Mode?.Global || Mode?.Replicated?.Replicas),
    secrets: external(secrets, secretNames),
    configs: external(configs, configNames),
    secretUses,
  };
  return { swarm, items: services.flatMap(constraintWarnings) };
}

/** Advice for a placement constraint that will not match under Skep as it stands. */
function constraintRemedy(constraint: string): string | undefined {
  if (/^\s*node\.id\b/i.test(constraint))
    return "names an id of Docker's swarm: use node.hostname in the file";
  if (/^\s*engine\.labels\./i.test(constraint))
    return "needs a label of dockerd: give skepd the same option";
  return undefined;
}

function constraintWarnings({ Spec: { Name: name, TaskTemplate } }: Service): AdoptionItem[] {
  return (TaskTemplate.Placement?.Constraints ?? []).flatMap((constraint) => {
    const remedy = constraintRemedy(constraint);
    if (!remedy) return [];
    const detail = `its constraint ${constraint} ${remedy}`;
    return { kind: "service", name, outcome: "warning", detail };
  });
}
