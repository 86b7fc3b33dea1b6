import { existsSync, readdirSync, readFileSync } from "node:fs";

/** A project that both real Compose and `skep deploy` start. */
export interface OracleProject {
  readonly name: string;
  readonly title: string;
  readonly files: Readonly<Record<string, string>>;
  readonly flags?: readonly string[];
  /** Shell scripts by the services in which they run. Each must print the same in both, and match its pattern. */
  readonly probes: Readonly<Record<string, readonly [script: string, expected: RegExp]>>;
  /** Where Compose departs from its specification, and Skep does not. docs/guides/from-compose.md lists these. */
  readonly differences?: Readonly<
    Record<string, readonly [script: string, ours: RegExp, theirs: RegExp]>
  >;
}

/** The command of the image: a web server whose page says $WHO. */
export const oracleCommand = [
  "sh",
  "-c",
  "trap 'exit 0' TERM; echo $WHO > /tmp/who; httpd -f -p $LISTEN -h /tmp & wait",
];

const longKey = `consumer-${"of-a-very-long-queue-".repeat(3)}one`;
const asks = (names: string) =>
  `for name in ${names}; do echo $name=$(timeout 20 wget -qO- http://$name/who 2>/dev/null); done`;
const cgroupFiles = [
  "memory.max memory.low memory.swap.max cpu.max cpu.weight cpuset.cpus pids.max",
  "memory/memory.limit_in_bytes memory/memory.soft_limit_in_bytes memory/memory.memsw.limit_in_bytes",
  "memory/memory.swappiness cpu/cpu.cfs_quota_us cpu/cpu.shares cpuset/cpuset.cpus pids/pids.max",
  "io.max blkio/blkio.throttle.write_bps_device blkio/blkio.throttle.read_iops_device",
].join(" ");
const limits = `cd /sys/fs/cgroup; grep . ${cgroupFiles} 2>/dev/null`;
const disk = readdirSync("/sys/block").find(
  (name) => existsSync(`/dev/${name}`) && Number(readFileSync(`/sys/block/${name}/size`)) > 0,
);
const rate = (value: string) => (disk ? `[{ path: /dev/${disk}, rate: ${value} }]` : "[]");
const variables = "env | grep -v ^HOSTNAME= | busybox sort";

const names: OracleProject = {
  name: "names",
  title: "the names that resolve",
  files: {
    "compose.yaml": `
version: "2.4"
services:
  db:
    image: skep-test
    container_name: the-database
    hostname: keeper
    networks: { back: { aliases: [store] } }
    environment: { WHO: db }
    healthcheck: { test: "wget -qO- http://db/who && wget -qO- http://the-database/who", interval: 2s, retries: 60 }
  shop.test:
    image: skep-test
    networks: [back, default]
    links: ["db:sql"]
    environment: { WHO: shop }
    depends_on: { db: { condition: service_healthy, restart: true } }
  ${longKey}:
    image: skep-test
    container_name: consumer
    expose: [80]
    depends_on: [db]
    environment: { WHO: consumer }
  offline: { image: skep-test, network_mode: none, environment: { WHO: offline } }
  outside:
    image: skep-test
    network_mode: host
    environment: { LISTEN: "8099" }
    deploy: { placement: { constraints: [node.role == manager] } }
networks:
  back: { driver: bridge, driver_opts: { com.docker.network.bridge.name: br-back } }
`,
  },
  probes: {
    db: [
      `ip -o addr | grep -c " $(ping -c 1 db | head -n 1 | tr '()' '||' | cut -d '|' -f 2)/"`,
      /^1\n$/,
    ],
    "shop.test": [
      asks("db the-database keeper store sql consumer"),
      /^(\S+=db\n){5}consumer=consumer\n$/,
    ],
    [longKey]: [asks("shop.test db"), /^shop.test=shop\ndb=\n$/],
    offline: [
      `ip -o -4 addr | awk '{ print $2 }'; ${asks("localhost")}`,
      /^lo\nlocalhost=offline\n$/,
    ],
    outside: [
      "grep -c 127.0.0.11 /etc/resolv.conf; ip -o link | grep -q master && echo has bridges",
      /^0\nhas bridges/,
    ],
  },
};

const settings: OracleProject = {
  name: "settings",
  title: "variables, users and limits",
  files: {
    ".env": "SIZE=64m\nGROUP=\nWORD=project\n",
    "app.env": "FROM_FILE='a b'\nBOTH=file\n",
    "base/base.yaml": `
services:
  base:
    image: skep-test
    working_dir: /tmp
    group_add: [extra]
    environment: { INHERITED: yes, DROPPED: yes }
    read_only: true
  listed:
    environment: [LISTED=yes]
`,
    "part/one.env": "PART=one\n",
    "part/two.env": "PART=two\n",
    "part/compose.yaml": `
services:
  part:
    image: skep-test
    cpu_quota: 25000
    pids_limit: 50
    environment: ["PART=\${PART}", "WORD=\${WORD}", WHO=part]
networks: { default: {} }
`,
    "compose.yaml": `
include: [{ path: part/compose.yaml, env_file: [part/one.env, part/two.env] }]
services:
  app:
    extends: { file: base/base.yaml, service: base }
    user: "1000:\${GROUP}"
    hostname: app
    domainname: example.test
    env_file: app.env
    environment: { BOTH: own, PATTERN: "^a$", FORMAT: "{{ .Title }} {{{raw}}}", NUMBER: 10, DROPPED: !reset null }
    read_only: !reset null
    userns_mode: host
    blkio_config: { device_write_bps: ${rate("12mb")}, device_read_iops: ${rate("5000")} }
    mem_limit: \${SIZE}
    memswap_limit: 96m
    mem_reservation: 32m
    mem_swappiness: 10
    cpus: 0.5
    cpu_shares: 512
    cpuset: "0"
    pids_limit: 99
    ulimits: { nofile: { soft: 1000, hard: 2000 } }
    cap_drop: [NET_RAW]
    pull_policy: never
    post_start: [{ command: 'sh -c "echo $(id -u) $$PWD $$HOOK > /tmp/hook"', user: root, working_dir: /www, environment: [HOOK=ran] }]
  bare:
    image: with-entrypoint
    entrypoint: []
    command: [sh, -c, "trap 'exit 0' TERM; echo entered=$$ENTERED > /tmp/who; sleep 9999 & wait"]
    ipc: host
    extends: { file: base/base.yaml, service: listed }
    environment: { LISTED: !reset null }
networks: { default: {} }
`,
    "later.yaml": `
services:
  app:
    working_dir: !reset null
---
services:
  app:
    cap_drop: !override [MKNOD]
`,
  },
  flags: ["-f", "compose.yaml", "-f", "later.yaml"],
  differences: { bare: ["echo is=$LISTED", /^is=\n$/, /^is=yes\n$/] },
  probes: {
    app: [
      `cat /tmp/hook /proc/sys/kernel/domainname; id -u; id -G; hostname; grep CapBnd /proc/1/status; grep files /proc/1/limits; ${variables}; ${limits}`,
      /^0 \/www ran\nexample.test\n1000\n.*FORMAT=\{\{ .Title.*:67108864\n/s,
    ],
    part: [`${variables}; ${limits}`, /PART=two.*WORD=project.*:25000/s],
    bare: [
      `cat /tmp/who; readlink /proc/1/ns/ipc; ${asks("settings-part-1")}`,
      /^entered=\nipc:.*\nsettings-part-1=part/,
    ],
  },
};

const script = (name: string, rest: string, end = "true") =>
  `  ${name}: { image: skep-test, volumes: ["x-log:/log"], command: [sh, -c, "echo ran >> /log/${name}; ${end}"], ${rest} }`;

const runs: OracleProject = {
  name: "runs",
  title: "how often each service runs",
  files: {
    ".env": "COMPOSE_PROFILES=demo\n",
    "compose.yaml": `
services:
${script("awaited", "")}
${script("once", 'restart: "no"')}
${script("x-ray", "restart: none")}
${script("plain", "")}
${script("reset", "profiles: [tools]")}
${script("seed", "profiles: [demo, tools]")}
${script("twice", "restart: on-failure", "test $$(wc -l < /log/twice) = 2")}
  server:
    image: skep-test
    restart: "no"
    volumes: ["x-log:/log", /tmp]
    environment: { WHO: server }
    depends_on:
      awaited: { condition: service_completed_successfully }
      reset: { condition: service_completed_successfully, required: false }
  reader:
    image: skep-test
    command: [sh, -c, "trap 'exit 0' TERM; sleep 9999 & wait"]
    volumes_from: ["server:ro"]
volumes: { x-log: }
`,
  },
  differences: { reader: ["touch /tmp/new 2>&1; echo $?", /Read-only/, /^0\n$/] },
  probes: {
    server: ["cd /log; grep -c ran *", /^awaited:1\nonce:1\nplain:1\nseed:1\ntwice:2\nx-ray:1\n$/],
    reader: ["cat /tmp/who /log/once", /^server\nran\n$/],
  },
};

const listing = (paths: string) =>
  `find ${paths} ! -name '.skep-files*' | busybox sort | while read path; do stat -c '%n %F %a' $path; test -f $path && cat $path; done`;

const files: OracleProject = {
  name: "files",
  title: "files and folders",
  files: {
    ".env": "TOKEN=from-a-variable\n",
    "app.conf": "one file\n",
    "conf.d/site.conf": "in a folder\n",
    "conf.d/deep/start.sh": "#!/bin/sh\necho started\n",
    "rules/first.yml": "the project's\n",
    "key.txt": "a key\n",
    "compose.yaml": `
services:
  writer:
    image: skep-test
    volumes: [./data/uploads:/uploads, ./rules:/rules]
    command: [sh, -c, "echo picture > /uploads/one; echo written > /rules/second.yml"]
  web:
    image: skep-test
    depends_on: { writer: { condition: service_completed_successfully } }
    volumes: ["./app.conf:/etc/app.conf:ro", "./conf.d:/etc/conf.d:ro,z", ./data:/data, ./rules:/rules, ./empty:/home]
    secrets: [key, { source: token, target: /etc/token }]
    configs: [greeting]
secrets:
  key: { file: key.txt }
  token: { environment: TOKEN }
  unused: { file: missing.txt }
configs:
  greeting: { content: "hello \${TOKEN}" }
`,
  },
  probes: {
    web: [
      `/etc/conf.d/deep/start.sh; touch /etc/conf.d/new 2>&1; ${listing("/etc/app.conf /etc/conf.d /data /rules /home")}; cat /run/secrets/key /etc/token /greeting`,
      /^started\n.*Read-only.*picture.*one file.*written\na key\nfrom-a-variablehello from-a-variable$/s,
    ],
  },
};

/** The one that counts runs is started first, so that a wrong restart has time to happen. */
export const oracleProjects: readonly OracleProject[] = [runs, names, settings, files];
