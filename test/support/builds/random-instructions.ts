// biome-ignore-all lint/suspicious/noTemplateCurlyInString: the variables of Dockerfiles look like this
import type { Random } from "../../../src/base/random.ts";

// Each {word} of a template becomes one of the choices of that name. The instructions use few paths and variables, so
// that they meet each other. Their results never depend on the time or on the content of a cache mount.

const choices: Readonly<Record<string, readonly string[]>> = {
  folder: [
    "/d",
    "/d/a",
    "/d/a/b",
    "/e",
    "/www",
    "/tmp",
    "/home/web",
    "/link",
    "/v/${A:-none}",
    "sub",
  ],
  file: ["f", "g", "h"],
  name: ["A", "B", "C"],
  value: ["1", "two", '"$A"', "${B:-unset}", "${C:+set}x", "'$A'", "$A$B"],
  user: ["web", "root", "0:0", "1000:2000", "web:extra", "7:7"],
  owner: ["web:web", "7:8", "1000", "nobody:extra"],
  mode: ["600", "755", "640", "777"],
  source: ["f", "src/g", "src", "src/", "src/*", "src/lib", "*.txt", ".", "alias", "src/lib/h"],
  single: ["f", "src/g", "one.txt", "alias"],
  read: ["/www", "/tmp/", "/home", "/etc/passwd", "/etc/gr*"],
  flags: ["", "", "", "--chown={owner} ", "--chmod={mode} ", "--chown={owner} --chmod={mode} "],
  command: [
    "mkdir -p {folder} && echo {value} > {folder}/{file}",
    "mkdir -p {folder} && echo {value} >> {folder}/{file}",
    "rm -rf {folder}/{file} {folder}/lib",
    "rm -rf /d/a /e",
    "rm -rf /d && mkdir -p /d/a && touch /d/a/new",
    "chmod {mode} {folder}/{file}",
    "chmod 2775 {folder}; chmod 4755 {folder}/{file}",
    "chown -R {owner} {folder}",
    "mkdir -p /e && ln -s /e /link",
    "mv {folder}/{file} /tmp/moved",
    "echo {value} > /tmp/one && ln -f /tmp/one /tmp/same",
    'echo "$A|$B|$C|$HOME|$PATH" $(pwd) $(id -u) $(id -G) > /tmp/seen-{file}',
    "cat {folder}/* > /tmp/read-{file}",
    "stat -c '%n %a %u %g' {folder} {folder}/* > /tmp/stat-{file}",
  ],
};

const templates = [
  ...Array<string>(5).fill("RUN {command}; true"),
  ...Array<string>(3).fill("COPY {flags}{source} {folder}/"),
  "COPY {flags}{single} {folder}/{file}",
  "COPY f src/g .",
  "COPY {flags}--from={stage} {read} {folder}/",
  "COPY --from={stage} /tmp /www/",
  "ADD {single} {folder}/",
  "ADD pack.tar {folder}/",
  "RUN --mount=source=src,target=/m cat /m/g /m/lib/* > /tmp/mounted; true",
  "RUN --mount=target=/www,rw cp /www/f /tmp/{file}; touch /www/dropped; true",
  "RUN --mount=from={stage},source=/tmp,target=/m cat /m/* > /tmp/other; true",
  "RUN --mount=type=cache,target=/var/cache/{file} touch /var/cache/f/x; {command}; true",
  "RUN --mount=type=tmpfs,target=/www {command}; true",
  'RUN ["sh", "-c", "echo $A > /tmp/json; true"]',
  ...["WORKDIR {folder}", "WORKDIR {folder}", "USER {user}"],
  ...["ARG {name}", "ARG {name}={value}", "ENV {name}={value}", "ENV {name}={value} C={value}"],
  ...["LABEL {file}={value}", "EXPOSE 80 {mode}/udp", "VOLUME /d", "STOPSIGNAL SIGINT"],
  ...["CMD echo {value}", 'ENTRYPOINT ["{file}"]', 'SHELL ["/bin/ash", "-c"]'],
  "HEALTHCHECK --interval={mode}s CMD true",
];
/** Debian 12's dockerd lacks these. */
const newerTemplates = [
  "RUN <<END\n{command}\ntrue\nEND",
  "COPY {flags}<<END {folder}/{file}\n{value}\nEND",
  "COPY --link {flags}{source} {folder}/",
  "COPY --parents --chmod=u+x src/lib/* {folder}/",
  "COPY --exclude={file} src {folder}/",
  "ENV {name}=${A#t}${B/o/0}",
];

export function pick<T>(random: Random, list: readonly T[]): T {
  return list[Math.floor(random.float() * list.length)] as T;
}

/** An instruction that may read one of `stages`, which are names of stages or images. */
export function randomInstruction(
  random: Random,
  stages: readonly string[],
  hasNewSyntax: boolean,
): string {
  const fill = (template: string): string =>
    template.replace(/(?<!\$)\{(\w+)\}/g, (_, name: string) =>
      fill(pick(random, choices[name] ?? stages)),
    );
  // One command means the same folder and file wherever it names them.
  const whole = pick(random, [...templates, ...(hasNewSyntax ? newerTemplates : [])]).replace(
    "{command}",
    () => pick(random, choices["command"] ?? []),
  );
  const [folder, file] = [fill("{folder}"), fill("{file}")];
  return fill(whole.replaceAll("{folder}", () => folder).replaceAll("{file}", file));
}
