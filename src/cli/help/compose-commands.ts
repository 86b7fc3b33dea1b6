/** Compose commands that work at the top level, mapped to their group: `skep scale` is `skep service scale`. */
export const shortForms: ReadonlyMap<string, string> = new Map([
  ["scale", "service"],
  ["stop", "stack"],
  ["start", "stack"],
]);

/** Advice for Compose commands that skep lacks, or that mean something else in skep. */
export const equivalents: ReadonlyMap<string, string> = new Map(
  Object.entries({
    up: "`skep deploy` builds and starts the project, and waits until it serves",
    create: "`skep deploy` creates and starts the project's services",
    watch: "`skep deploy` brings your changes to the project's services",
    down: "`skep stack rm STACK` removes a project; add --volumes to delete its data",
    run: "`skep service run SERVICE COMMAND` runs a one-off task",
    rm: "`skep service rm SERVICE` removes a service",
    kill: "`skep stop SERVICE` stops a service, and `skep exec SERVICE kill -HUP 1` sends one task a signal",
    wait: "`skep deploy` waits for the project's jobs",
    pause: "`skep stop SERVICE` stops a service",
    unpause: "`skep start SERVICE` starts a stopped service",
    cp: "`skep volume cp FILE VOLUME:PATH` copies files into a volume, or out of it",
    attach: "`skep logs -f SERVICE` follows the output of a service",
    stats: "`skep top` shows the CPU and memory of services",
    port: "`skep stack services` lists the project's ports, and `skep route ls` the host names",
    ls: "`skep stack ls` lists the projects",
    ps: "`skep stack ps` lists the project's tasks on all nodes",
    events: "`skep events --filter service=STACK_SERVICE` shows the events of one service",
    images: "`skep stack services` lists the project's images",
    volumes: "`skep volume ls --cluster` lists the volumes of all nodes",
    config: "`skep stack config` prints the project's compose file",
    build: "`skep deploy` builds the project's images, and deploys them",
    pull: "`skep deploy --pull` deploys the project with its newest images",
    push: "`skep deploy` brings the project's images to the nodes without a registry",
  }),
);

/** Compose flags that take no value and do not select another project. */
const plainFlag = /^(-[dvitT]+|--(rm|volumes|force|remove-orphans|no-deps|json))$/;

/** Substitutes STACK and SERVICE in `advice`, unless the command line may refer to another stack or service. */
export function fillPlaceholders(advice: string, words: readonly string[], stack: string): string {
  const [command = "", name] = words.filter((word) => word !== "compose" && !plainFlag.test(word));
  if (name === undefined) return advice.replace(/\bSTACK/g, stack);
  if (!equivalents.has(command) || !/^\w[\w.-]*$/.test(name)) return advice;
  return advice.replace("STACK_", `${stack}_`).replaceAll("SERVICE", name);
}

/** Command lines that behave as in Docker, although a user in a project folder may expect Compose's behaviour. */
const ambiguous: Readonly<Record<string, RegExp>> = {
  ps: /^ps( |$)/,
  images: /^images( |$)/,
  volumes: /^volume (ls|list)(?!.* --cluster)/, // Without --cluster.
  events: /^events [^-]/, // With a positional argument.
  config: /^config( -|$)/, // Without a subcommand.
  build: /^build(?!\S|.* (-t|--tag))/, // Without a tag.
  // Without an argument, or with one that could be a service name.
  pull: /^pull( [^/:]*)?$/,
  push: /^push( [^/:]*)?$/,
};

/** For an ambiguous command line, advice on the project-level command that the user may have meant. */
export function projectEquivalent(words: readonly string[]): string | undefined {
  const line = words.join(" ");
  const [name = ""] = Object.entries(ambiguous).find(([, pattern]) => pattern.test(line)) ?? [];
  return equivalents.get(name);
}

/** Advice for Compose flags that skep lacks, keyed by the last word of the skep command. */
const flagEquivalents: readonly (readonly [commands: string, flags: string, text: string])[] = [
  ["deploy", "--wait", "leave it out, because `skep deploy` always waits"],
  ["deploy", "--force-recreate", "`skep restart` replaces all tasks of the project"],
  ["deploy", "--scale", "`skep scale SERVICE=N` sets the number of tasks"],
  ["deploy", "--remove-orphans", "--prune removes the services that the file lacks"],
  ["logs", "--no-color", "leave it out, because piped logs get no colours"],
  ["logs", "--no-log-prefix", "`skep service logs --raw SERVICE` prints only the lines"],
  ["logs exec", "--index", "name the task by its number, as in web.2"],
  ["stop restart", "-t --timeout", "set stop_grace_period in the compose file"],
  ["restart", "--no-deps", "leave it out, because only the named services restart"],
  ["ps", "-a --all", "leave it out, because ended tasks are listed too"],
  [
    "ps config",
    "--services --images",
    "`skep stack services` lists the deployed services and their images",
  ],
  ["config", "-q --quiet", "`skep stack config >/dev/null` only checks the files"],
  [
    "events",
    "--json",
    "--format json prints JSON, and --filter service=STACK_SERVICE chooses a service",
  ],
  ["exec", "-d --detach", "`skep service run -d SERVICE COMMAND` runs it in a task of its own"],
  [
    "run",
    "-P --service-ports --publish",
    "`skep service forward` reaches a port of a running service",
  ],
  ["rm", "-v", "`skep stack rm --volumes STACK` also deletes the data"],
];

/** Advice for each flag of Compose among these words. */
export function flagAdvice(words: readonly string[]): string[] {
  const typedFlags = words.map((word) => word.replace(/=.*/s, ""));
  const [first = "", second = ""] = words;
  const command = ["stack", "service"].includes(first) ? second : first;
  return flagEquivalents.flatMap(([commands, flags, text]) => {
    const flag = flags.split(" ").find((name) => typedFlags.includes(name));
    return flag && commands.split(" ").includes(command)
      ? `Instead of Compose's ${flag}: ${text}.`
      : [];
  });
}
