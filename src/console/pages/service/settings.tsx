import { hiddenValue } from "../../../api/syntax/diff-values.ts";
import { filesTargetOf } from "../../../api/syntax/project-files/marks.ts";
import { variableOf } from "../../../api/syntax/secret-variable.ts";
import type {
  FileTargetJson,
  MountJson,
  ResourcesJson,
  TaskSpecJson,
} from "../../../api/wire/service.ts";
import { formatMemory } from "../../../base/size.ts";
import { Card, PropertyList } from "../components/page.tsx";
import { useFirstRows } from "../components/show-more.tsx";
import { useShowValues } from "../components/show-values.tsx";
import { Table } from "../components/table.tsx";
import { none } from "../components/values.tsx";
import { href } from "../navigation/location.ts";
import { sortedByName } from "../state/sort.ts";

interface Props {
  readonly task: TaskSpecJson;
}

/** A mount, or the file of a secret or config. */
interface MountRow {
  readonly target: string;
  readonly kind: string;
  readonly source: string;
  readonly link?: string;
  readonly options: readonly (string | false | undefined)[];
}

/** Shows the environment, limits and mounts of a service's tasks. */
export function Settings({ task }: Props) {
  return (
    <div class="settings">
      <Environment task={task} />
      <div>
        <Limits task={task} />
        <Mounts task={task} />
      </div>
    </div>
  );
}

function Environment({ task: { ContainerSpec: { Env = [], Secrets = [] } = {} } }: Props) {
  const { isShown, button } = useShowValues();
  const plain = Env.map((text) => {
    const [, name = "", value] = /^([^=]*)(?:=(.*))?$/s.exec(text) ?? [];
    const shown = value ? (
      <code class="variable">{isShown ? value : hiddenValue}</code>
    ) : (
      <span class="muted">{value === "" ? "empty" : "not set"}</span>
    );
    return { name, shown };
  });
  // A secret may be delivered as a variable instead of a file. Its file name then encodes the variable's name.
  const secret = Secrets.flatMap(({ File, SecretName }) => {
    const name = variableOf(File?.Name);
    const shown = (
      <span>
        <span class="muted">from the secret</span> <a href={href("secrets")}>{SecretName}</a>
      </span>
    );
    return name === undefined ? [] : { name, shown };
  });
  const all = sortedByName([...plain, ...secret], ({ name }) => name);
  const { rows, more } = useFirstRows(all, 20);
  return (
    <Card title="Environment" actions={Env.length > 0 && button}>
      {rows.length === 0 ? (
        <p class="muted">The tasks have only the variables of their image.</p>
      ) : (
        <dl class="variables">
          {rows.map(({ name, shown }, index) => (
            <div key={index}>
              <dt class="mono">{name}</dt>
              <dd>{shown}</dd>
            </div>
          ))}
        </dl>
      )}
      {more}
    </Card>
  );
}

function Limits({ task: { Resources: { Limits = {}, Reservations = {} } = {} } }: Props) {
  const memory = ({ MemoryBytes }: ResourcesJson) => MemoryBytes && formatMemory(MemoryBytes);
  const cpus = ({ NanoCPUs = 0 }: ResourcesJson) => NanoCPUs / 1e9;
  const generic = Reservations.GenericResources?.flatMap(
    ({ NamedResourceSpec, DiscreteResourceSpec }) => {
      const resource = NamedResourceSpec ?? DiscreteResourceSpec;
      return resource ? `${resource.Kind}=${resource.Value}` : [];
    },
  );
  return (
    <Card title="Limits of each task">
      <PropertyList
        properties={{
          Memory: memory(Limits) || "no limit",
          CPUs: cpus(Limits) || "no limit",
          Processes: Limits.Pids || undefined,
          "Reserved memory": memory(Reservations) || undefined,
          "Reserved CPUs": cpus(Reservations) || undefined,
          "Reserved resources": generic?.join(", "),
        }}
      />
    </Card>
  );
}

function Mounts({ task: { ContainerSpec: container = {} } }: Props) {
  const { Mounts = [], Secrets = [], Configs = [] } = container;
  const rows = [
    ...Mounts.map(mountRow),
    ...Secrets.flatMap(({ File, SecretName }) => fileRow("secret", SecretName, File)),
    ...Configs.flatMap(({ File, ConfigName }) => fileRow("config", ConfigName, File)),
  ];
  return (
    <Card title="Mounts, secrets and configs">
      {rows.length === 0 ? (
        <p class="muted">The tasks have only the files of their image.</p>
      ) : (
        <Table
          label="Mounts, secrets and configs"
          rows={rows}
          keyOf={({ kind, target }) => `${kind} ${target}`}
          columns={{
            Path: ({ target }) => <code>{target}</code>,
            Source: ({ kind, source, link }) => (
              <>
                <span class="muted">{kind}</span> {link ? <a href={link}>{source}</a> : source}
              </>
            ),
            Options: ({ options }) => options.filter(Boolean).join(", ") || none,
          }}
        />
      )}
    </Card>
  );
}

function mountRow(mount: MountJson): MountRow {
  const { Type = "bind", Source = "", Target = "", VolumeOptions, TmpfsOptions } = mount;
  return {
    target: Target,
    kind: Type === "volume" && Source === "" ? "anonymous volume" : Type,
    source: Source,
    options: [
      mount.ReadOnly && "read-only",
      VolumeOptions?.Subpath && `subpath ${VolumeOptions.Subpath}`,
      TmpfsOptions?.SizeBytes ? formatMemory(TmpfsOptions.SizeBytes) : undefined,
    ],
  };
}

function fileRow(kind: "secret" | "config", source: string, file?: FileTargetJson): MountRow[] {
  if (file === undefined || (kind === "secret" && variableOf(file.Name) !== undefined)) return [];
  const { Name, UID, GID, Mode } = file;
  // Project files are shipped to the nodes as a secret with a special target name.
  const files = kind === "secret" ? filesTargetOf(Name) : undefined;
  if (files !== undefined) {
    // The use "files" is a read-only mount, and "files-rw" a writable one.
    const options = ["files of the project", files.use === "files" && "read-only"];
    // Files destined for a volume get no row, since the volume already has one.
    return files.use.startsWith("files") ? [{ target: files.path, kind, source, options }] : [];
  }
  const defaultFolder = kind === "secret" ? "/run/secrets/" : "/";
  const target = Name.startsWith("/") ? Name : defaultFolder + Name;
  const owner = `${UID || 0}:${GID || 0}`;
  const options = [Mode.toString(8).padStart(4, "0"), owner !== "0:0" && `owner ${owner}`];
  return [{ target, kind, source, link: href(`${kind}s`), options }];
}
