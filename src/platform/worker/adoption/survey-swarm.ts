import { posix } from "node:path";
import type { AdoptionItem } from "../../../gen/skep/AdoptionItem.ts";
import type { DockerFile } from "../../../gen/skep/DockerFile.ts";
import type { DockerSwarm } from "../../../gen/skep/DockerSwarm.ts";
import type { DockerEngine, Labels } from "./docker-engine.ts";
import { kindOf } from "./project.ts";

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

/** Asks a manager of Docker's swarm about the stack. The items are warnings. */
export async function surveySwarm(
  docker: DockerEngine,
  project: string,
): Promise<{ swarm: DockerSwarm; items: AdoptionItem[] }> {
  const all = await docker.json<Service[]>("/services");
  const services = all.filter(({ Spec }) => kindOf(project, Spec.Labels) === "stack");
  const ifAny = async <T>(path: string) => (services.length === 0 ? [] : docker.json<T[]>(path));
  const [nodes, tasks, secrets, configs] = await Promise.all([
    docker.json<Node[]>("/nodes"),
    ifAny<Task>("/tasks"),
    ifAny<FileObject>("/secrets"),
    ifAny<FileObject>("/configs"),
  ]);
  const wanted = tasks.filter(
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
  // The deploy makes the stack's own ones from its files.
  const external = (objects: readonly FileObject[], used: readonly string[]): DockerFile[] =>
    objects
      .filter(({ Spec }) => used.includes(Spec.Name) && kindOf(project, Spec.Labels) === "")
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
      hasTasks: wanted.some(({ NodeID }) => NodeID === id),
    })),
    hasServices: services.length > 0,
    wantsTasks: services.some(({ Spec: { Mode } }) => Mode?.Global || Mode?.Replicated?.Replicas),
    secrets: external(secrets, secretNames),
    configs: external(configs, configNames),
    secretUses,
  };
  return { swarm, items: services.flatMap(constraintWarnings) };
}

function constraintWarnings({ Spec: { Name: name, TaskTemplate } }: Service): AdoptionItem[] {
  return (TaskTemplate.Placement?.Constraints ?? []).flatMap((constraint) => {
    const remedy = /^\s*node\.id\b/i.test(constraint)
      ? "names an id of Docker's swarm: use node.hostname in the file"
      : /^\s*engine\.labels\./i.test(constraint) &&
        "needs a label of dockerd: give skepd the same option";
    if (!remedy) return [];
    const detail = `its constraint ${constraint} ${remedy}`;
    return { kind: "service", name, outcome: "warning", detail };
  });
}
