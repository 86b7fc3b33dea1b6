import { posix } from "node:path";
import type { DatabaseClassification } from "./database-classification.ts";
import { programOf } from "./image-program.ts";
import { shortReference } from "./image-reference.ts";
import type { Labels } from "./service-labels.ts";
import { isWithin } from "./storage-path.ts";

/** "true" or "false" overrides the detection. */
export const databaseLabel = "skep.database";
export const databaseLabelIn = (labels?: Labels) => labels?.[databaseLabel];

/** The parts of a service's spec that identify a database. */
export interface DatabaseTraits {
  readonly stack: string;
  readonly image: string;
  /** The container and service labels, merged, because `labels` in a compose file sets container labels. */
  readonly labels: Labels;
  /** The entrypoint and its arguments, if the spec overrides them. */
  readonly command: readonly string[];
  readonly env: readonly string[];
  /** The targets of writable volumes and bind mounts. */
  readonly writablePaths: readonly string[];
  /** The targets of all mounts except anonymous volumes. */
  readonly explicitPaths: readonly string[];
  readonly isJob: boolean;
}

export const notADatabase: DatabaseClassification = {
  isDatabase: false,
  engine: "",
  directory: "",
  isDirectoryExplicit: false,
  dataMounts: [],
  isExclusive: false,
  hasStandardFiles: false,
  usesAnonymousVolume: false,
};

/** Turns a whitespace-separated list of patterns into a regex alternation. */
const anyOf = (words: string) => `(${words.trim().split(/\s+/).join("|")})`;

const server = anyOf(`
  postgres(ql)? postgis pgvector pgvecto-rs pgautoupgrade timescaledb paradedb citus cockroach(db)? yugabyte
  mysql mariadb percona mssql azure-sql-edge oracle-(xe|free) firebird
  mongo(db)? couchdb couchbase rethinkdb arangodb surrealdb neo4j cassandra scylla
  redis valkey keydb dragonfly etcd zookeeper consul rabbitmq kafka redpanda nats minio
  clickhouse influxdb questdb elasticsearch opensearch solr meilisearch typesense qdrant weaviate milvus
`);
const edition = anyOf(`
  server stack community enterprise oss ha alpine cluster galera xtradb repmgr ${server}
`);
/** Matches names such as "postgres", "redis-stack-server" and Confluent's "cp-kafka", with an optional version. */
const serverImage = new RegExp(`^(cp-)?${server}(-${edition})*(-?[\\d.]+)?$`);
/** A name such as "acme-redis" may also be an application's, so it counts only with a data directory. */
const derivedImage = new RegExp(`(^|[-_.])${server}`);
const serverName = new RegExp(`(?<=^|[-_./])${server}`);
/** Images of tools that work with a database, but are not one. */
const toolImage =
  /export|backup|dump|admin|express|commander|insight|postgrest|[-_](ui|cli|client|proxy|app)$/;

const serverProgram = new RegExp(
  `^${anyOf("postgres pg_ctl patroni mysqld(_safe)? mariadbd mongod sqlservr (redis|valkey|keydb|rabbitmq|clickhouse)-server")}$`,
);
const clientProgram = new RegExp(
  `^${anyOf(`
    psql pg_.+ pgbench mysql(admin|check|sh)? mariadb(-admin)? mongo(sh)? influx mc cqlsh etcdctl
    .+-(cli|client|benchmark) .*(backup|dump|restore).*
  `)}$`,
);
/** As the last command, these programs only keep a container alive, which means that it runs no server. */
const idleProgram = /^(sleep|tail|crond?)$/;
/** Words that precede the program in a shell command. */
const commandPrefix =
  /^((ba|a|da)?sh|exec|env|do|done|fi|wait|then|else|if|while|until|!|-\w*|\w+=.*|)$/;

/** The standard data directories of database servers. They identify a database even in a custom image. */
const serverDirectory = new RegExp(
  `^/(var/lib|var/opt|bitnami)/${server}\\d?(/(pg)?data(/pgdata)?|/\\d+/(docker|main|data))?$|^/(usr/share|opt)/${server}/data$`,
);
const genericDirectories = ["/data", "/data/db"];
/** Captures the absolute path after a data directory option. The path may contain {{templates}}. */
const directoryFlag =
  /(?:--data-?dir|data_directory|--dbpath|--dir|--store|path\.data|(?:^| )(?:-D|PGDATA))[= ]["']?(\/(?:\{\{[^{}]*\}\}|[^\s"';&])*)/;
const directoryVariable = /^(?:PGDATA|\w*DATA_?DIR|path\.data)=(\/.*)/;
const engines = {
  mongo: /mongo/,
  postgres: /^(postg|pg|patroni|timescale|paradedb|citus)/,
  mysql: /^(mysql|mariadb|percona)/,
  redis: /^(redis|valkey|keydb)/,
};

/**
 * Decides whether a service is a database: a stateful server whose data format depends on its version. The leader stores
 * the result with each spec that it accepts, so code that acts on a stored service must read that record instead.
 */
export function classifyDatabase(traits: DatabaseTraits): DatabaseClassification {
  if (!isDatabaseService(traits)) return notADatabase;
  const setting = directoryFlag.exec(traits.command.join(" "))?.[1] ?? directoryInEnv(traits);
  const hasShellExpansion = /[$`]/.test(setting ?? "");
  const explicit = setting === undefined || hasShellExpansion ? "" : posix.resolve(setting);
  const knownMounts = dataDirectoriesOf(traits);
  const directory = setting === undefined ? (longestOf(knownMounts) ?? "") : explicit;
  const enclosesDirectory = (path: string) => explicit !== "" && isWithin(explicit, path);
  const enclosingMount = longestOf(traits.writablePaths.filter(enclosesDirectory)) ?? [];
  const dataMounts = [...new Set(knownMounts.concat(enclosingMount))];
  // RabbitMQ has a subfolder for each hostname.
  const isSharedByDesign = explicit === "" && imageNameOf(traits).includes("rabbitmq");
  const hasExplicitMount = traits.explicitPaths.some(
    (path) => dataMounts.includes(path) || enclosesDirectory(path),
  );
  const standardEngine = standardEngineOf(traits);
  return {
    isDatabase: true,
    engine: standardEngine ?? likelyEngineOf(traits, dataMounts),
    directory,
    isDirectoryExplicit: explicit !== "",
    dataMounts,
    isExclusive: directory !== "" && !isSharedByDesign,
    hasStandardFiles: standardEngine !== undefined,
    usesAnonymousVolume: !hasExplicitMount && !disablesPersistence(traits),
  };
}

/**
 * Whether two specs agree in all inputs of `classifyDatabase`, so that one keeps the classification of the other. An
 * image's digest is not an input, because a restart may resolve the tag again.
 */
export function haveSameDatabaseInputs(a: DatabaseTraits, b: DatabaseTraits): boolean {
  const inputsOf = (traits: DatabaseTraits) =>
    JSON.stringify([
      traits.stack,
      shortReference(traits.image.replace(/@.*/, "")),
      databaseLabelIn(traits.labels),
      traits.command,
      traits.env.filter((variable) => directoryVariable.test(variable)).sort(),
      traits.writablePaths.toSorted(),
      traits.explicitPaths.toSorted(),
      traits.isJob,
    ]);
  return inputsOf(a) === inputsOf(b);
}

/** The command as one line. Empty arguments are quoted, so that `--save ""` can be recognized. */
export function commandLineOf({ command }: DatabaseTraits): string {
  return command.map((word) => word || '""').join(" ");
}

function isDatabaseService(traits: DatabaseTraits): boolean {
  const label = databaseLabelIn(traits.labels);
  if (label === "true" || label === "false") return label === "true";
  if (traits.isJob) return false;
  const programs = programsIn(traits.command);
  if (programs.some((program) => serverProgram.test(program))) return true;
  // A script may prepare something with a client, and then hand over to the image's entrypoint.
  const startsServer = programs.some(
    (program) =>
      /entrypoint|^run\.sh$/.test(program) ||
      (serverImage.test(program) && !clientProgram.test(program)),
  );
  const isClient =
    programs.some((program) => clientProgram.test(program)) ||
    idleProgram.test(programs.at(-1) ?? "");
  if (isClient && !startsServer) return false;
  const image = withServerSuffix(traits.image);
  const name = programOf(image, traits.stack);
  if (serverImage.test(name) || serverImage.test(programOf(image, ""))) return true;
  if (toolImage.test(name)) return false;
  return dataDirectoriesOf(traits).some(
    (path) => isServerDirectory(path, traits.env) || derivedImage.test(name),
  );
}

/** The mounts in which a database would store its data, as opposed to its dumps or its configuration. */
export function dataDirectoriesOf({ writablePaths, env, labels }: DatabaseTraits): string[] {
  const paths = writablePaths.map((path) => path.replace(/\/+$/, ""));
  const known = paths.filter(
    (path) => isServerDirectory(path, env) || genericDirectories.includes(path),
  );
  return known.length === 0 && databaseLabelIn(labels) === "true" ? paths : known;
}

/** The engine family, whose servers share data file names. Undefined unless the service clearly runs such a server. */
function standardEngineOf(traits: DatabaseTraits): string | undefined {
  const { command } = traits;
  const programs = programsIn(command).filter((program) => !/entrypoint/.test(program));
  const imageName = imageNameOf(traits);
  const name =
    programs.length === 0 && serverImage.test(imageName)
      ? imageName
      : programs.find((program) => serverProgram.test(program));
  const engine = familyOf(name ?? "");
  const mayNameOtherFiles = engine === "redis" && /\.conf|sentinel|dbfilename/.test(command.join());
  return mayNameOtherFiles ? undefined : engine;
}

/** The engine that the command, the image or a data directory is named after, or "". */
function likelyEngineOf(traits: DatabaseTraits, dataMounts: readonly string[]): string {
  const programs = programsIn(traits.command).filter((program) => serverProgram.test(program));
  const imageName = programOf(withServerSuffix(traits.image), traits.stack);
  const [name = ""] = [...programs, imageName, ...dataMounts].flatMap(
    (text) => /mongo/.exec(text)?.[0] ?? serverName.exec(text)?.[0] ?? [],
  );
  return familyOf(name) ?? name;
}

function familyOf(name: string): string | undefined {
  return Object.entries(engines).find(([, pattern]) => pattern.test(name))?.[0];
}

/** Recognizes the options with which Redis and its forks run as a cache or a sentinel. */
export function disablesPersistence(traits: DatabaseTraits): boolean {
  const commandLine = commandLineOf(traits);
  if (/(--|redis-|valkey-)sentinel\b/.test(commandLine)) return true;
  return /--save (""|'')/.test(commandLine) && !/--appendonly ["']?yes/.test(commandLine);
}

function imageNameOf({ image, stack }: DatabaseTraits): string {
  return programOf(image, stack);
}

// Turns "mssql/server" into "mssql-server", because only the last path segment is matched.
function withServerSuffix(image: string): string {
  return image.replace(/\/server(?=$|[:@])/, "-server");
}

function longestOf(paths: readonly string[]): string | undefined {
  return paths.toSorted((a, b) => b.length - a.length)[0];
}

// Services often share an env file, so a DATA_DIR variable usually belongs to another program. Trust only PGDATA for
// Postgres, and templated paths.
function directoryInEnv(traits: DatabaseTraits): string | undefined {
  const mayBePostgres = (standardEngineOf(traits) ?? "postgres") === "postgres";
  const mounts = [...traits.writablePaths, ...traits.explicitPaths];
  const [directory] = traits.env.flatMap((variable) => {
    const path = directoryVariable.exec(variable)?.[1] ?? "";
    const isMounted = mounts.some((target) => isWithin(path, target));
    const appliesToService = variable.startsWith("PGDATA=") ? mayBePostgres : path.includes("{{");
    return isMounted && appliesToService ? path : [];
  });
  return directory;
}

function isServerDirectory(path: string, env: readonly string[]): boolean {
  return (
    serverDirectory.test(path) ||
    // PGDATA is this path, or is inside it.
    env.some((variable) => `${variable}/`.startsWith(`PGDATA=${path}/`))
  );
}

// Only the first word of each command counts: "postgres" is also a common name of a user or host.
function programsIn(command: readonly string[]): string[] {
  // A leading option means that these are only arguments for the image's entrypoint.
  if (command[0]?.startsWith("-")) return [];
  // Drops line continuations, quotes, and wrappers such as "gosu USER".
  const script = command.join(" ").replace(/\\\n|["']|\b(gosu|su-exec) \S+/g, " ");
  const withoutDirectory = (word: string) => word.replace(/^[^=]*\//, "");
  return script.split(/[;&|\n]/).flatMap((line) => {
    const words = line.split(/\s+/).map(withoutDirectory);
    return words.find((word) => !commandPrefix.test(word)) ?? [];
  });
}
