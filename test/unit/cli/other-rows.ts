import { backupRows, restoreRows } from "./backup-rows.ts";
import { type BadFlagTable, type BadValue, bad } from "./bad-flag-row.ts";

/** A command with its required arguments, and the rows of its flags with a value. */
export interface OtherRows {
  readonly rest: readonly string[];
  readonly rows: BadFlagTable;
}

const exec = {
  rest: ["web.1.abc", "true"],
  rows: {
    "--env": [bad("--env", "=x", "NAME=value")],
    "--user": { none: "the container's own names: only the container's node knows them" },
    "--workdir": [bad("--workdir", "tmp", "an absolute path")],
  },
};

const count = "a whole number of at least 0";
const duration = "a duration such as 10s or 1m30s";
const availability = "active, pause, drain";
const file = "a file that can be read";
const time = "a time such as 02:00";
const address = {
  none: "the daemon looks addresses up: see test/integration/clients/bad-values.test.ts",
};
const byLeader = { none: "the leader checks it: see test/contract/acme-dns.test.ts" };
const externalCa = "protocol=cfssl,url=https://…";

const format = [
  bad("--format", "{{.Nope", "no closing }}"),
  bad("--format", "{{range .}}", "no {{end}}"),
];
const list: BadFlagTable = {
  "--format": [...format],
  "--filter": [bad("--filter", "web", "key=value"), bad("--filter", "=x", "key=value")],
};
const inspect: BadFlagTable = { "--format": format };
const save: OtherRows = {
  rest: ["busybox"],
  rows: {
    "--output": [
      bad("--output", "/does/not/exist/x.tar", "a file that can be written"),
      bad("--output", "/tmp", "a file that can be written (it is a directory)"),
    ],
  },
};
const newImage: BadFlagTable = {
  "--change": { none: "the daemon reads instructions: see test/unit/rest/config-changes.test.ts" },
  "--message": { none: "any text is valid" },
};
const imported: OtherRows = {
  rest: ["-"],
  rows: { ...newImage, "--platform": [bad("--platform", "linux//", "os/arch")] },
};
/** Rows of inspect commands with `--pretty`. */
const prettyInspect: BadFlagTable = {
  "--format": [...format, { args: ["--pretty", "--format=json"], want: /omitted when --pretty/ }],
};
const logTimes: BadFlagTable = {
  "--since": [bad("--since", "soon", time)],
  "--until": [bad("--until", "soon", time)],
};
const tail = [bad("--tail", "some", "a number of lines or all"), bad("--tail", "-1", "or all")];
const logChoice: BadFlagTable = {
  ...logTimes,
  "--tail": tail,
  "--grep": [bad("--grep", "x".repeat(501), "at most 500 characters")],
  "--after-context": [bad("--after-context", "101", "from 0 to 100")],
  "--before-context": [bad("--before-context", "-1", "from 0 to 100")],
  "--context-lines": [bad("--context-lines", "3", "needs --grep")],
};
const receiver: BadFlagTable = { "--receiver": [bad("--receiver", "a/b", "a name such as")] };
const input = [
  bad("--input", "/does/not/exist", file),
  bad("--input", "/tmp", "it is a directory"),
];
const label = [bad("--label", "=x", "key=value")];

function withRotate(...values: readonly BadValue[]): readonly BadValue[] {
  return values.map((value) => ({ ...value, args: ["--rotate", ...value.args] }));
}

function without(flag: string): BadValue {
  return { args: [`${flag}=x`], want: /requires the `--rotate` flag/, exitCode: 1 };
}

const settings: BadFlagTable = {
  "--cert-expiry": [bad("--cert-expiry", "soon", duration)],
  "--dispatcher-heartbeat": [bad("--dispatcher-heartbeat", "fast", duration)],
  "--task-history-limit": [bad("--task-history-limit", "-1", count)],
  "--snapshot-interval": [bad("--snapshot-interval", "often", count)],
  "--max-snapshots": [bad("--max-snapshots", "many", count)],
  "--autolock": [bad("--autolock", "maybe", "true or false")],
  "--encrypted": [bad("--encrypted", "maybe", "true or false")],
  "--data-path-from": [
    bad("--data-path-from", "members", "nodes,192.168.1.0/24"),
    bad("--data-path-from", "nodes,10.0.0.0/33", "nodes,192.168.1.0/24"),
  ],
  "--external-ca": [
    bad("--external-ca", "x", externalCa),
    bad("--external-ca", "protocol=acme,url=https://x", externalCa),
    bad("--external-ca", "protocol=cfssl,url=http://x", externalCa),
    bad("--external-ca", "protocol=cfssl,url=https://x,cacert=/does/not/exist", file),
    bad(
      "--external-ca",
      "protocol=cfssl,url=https://x,cacert=/dev/null",
      "a PEM file with a certificate",
    ),
  ],
};

const hostEvent = {
  "--timeout": [bad("--timeout", "soon", duration)],
  "--ssh-user": [bad("--ssh-user", "a b", "the name of a user")],
};
const installing = {
  "--package": [bad("--package", "skep.rpm", "a file skep_VERSION_ARCH.deb")],
  "--apt-timeout": [bad("--apt-timeout", "soon", duration)],
};

/** Boolean flags are tested by their definition alone. */
export const otherRows: Readonly<Record<string, OtherRows>> = {
  top: {
    rest: [],
    rows: {
      "--format": format,
      "--at": [bad("--at", "soon", time), bad("--at", "2999-01-01", "a time before now")],
      "--sort": [bad("--sort", "disk", "name, cpu, memory")],
      "--filter": [bad("--filter", "web", "service=NAME"), bad("--filter", "node=", "node=NAME")],
    },
  },
  "swarm check": { rest: [], rows: inspect },
  "swarm init": {
    rest: [],
    rows: {
      ...settings,
      "--advertise-addr": address,
      "--listen-addr": address,
      "--data-path-addr": address,
      "--data-path-port": [bad("--data-path-port", "x", count)],
      "--default-addr-pool": address,
      "--default-addr-pool-mask-length": [bad("--default-addr-pool-mask-length", "x", count)],
      "--availability": [bad("--availability", "away", availability)],
      "--ca-cert": [
        {
          args: ["--ca-cert=x"],
          want: /--ca-cert requires --ca-key or --external-ca/,
          exitCode: 1,
        },
        { args: ["--ca-cert=/does/not/exist", "--ca-key=x"], want: /for --ca-cert: .*can be read/ },
      ],
      "--ca-key": [{ args: ["--ca-key=x"], want: /--ca-key requires --ca-cert/, exitCode: 1 }],
    },
  },
  "swarm reconnect": {
    rest: [],
    rows: { "--advertise-addr": address, "--data-path-addr": address },
  },
  "swarm join": {
    rest: ["--token", `SWMTKN-1-${"a".repeat(50)}-${"b".repeat(25)}`, "10.0.0.1:2377"],
    rows: {
      "--token": [
        { args: [], want: /"hello" for --token: .*swarm join-token/, last: ["--token=hello"] },
      ],
      "--advertise-addr": address,
      "--listen-addr": address,
      "--data-path-addr": address,
      "--availability": [bad("--availability", "away", availability)],
    },
  },
  "swarm update": {
    rest: [],
    rows: {
      ...settings,
      "--log-collector": [
        "",
        "logs:514",
        "http://logs",
        "tcp://a:b@logs",
        "tcp://logs:0",
        "tcp://logs:70000",
        "unix:///dev/log",
      ].map((text) => bad("--log-collector", text, "HOST")),
      "--log-collector-ca": [
        {
          args: ["--log-collector-ca=/does/not/exist"],
          want: /for --log-collector-ca: .*can be read/,
        },
        { args: ["--log-collector-ca=off"], want: /needs --log-collector tls:/ },
      ],
      "--route-nodes": [bad("--route-nodes", "node.labels.edge==true", "KEY=VALUE")],
      "--route-proxy-protocol": [bad("--route-proxy-protocol", "10.0.0.1 #", "subnets")],
      "--route-trusted-proxies": [
        bad("--route-trusted-proxies", "cloudflare", "subnets"),
        bad("--route-trusted-proxies", "10.0.0.1}", "subnets"),
        bad("--route-trusted-proxies", "0.0.0.0/0", "forge"),
      ],
      "--route-max-header-size": ["64", "1g", "64k #"].map((text) =>
        bad("--route-max-header-size", text, "16k to 256k"),
      ),
      "--autoscale-prometheus": [
        bad("--autoscale-prometheus", "localhost:9090", "base URL", "daemon"),
        bad("--autoscale-prometheus", "http://a:b@localhost", "omit the credentials", "daemon"),
      ],
    },
  },
  "swarm ca": {
    rest: [],
    rows: {
      "--ca-cert": [
        without("--ca-cert"),
        ...withRotate({
          args: ["--ca-cert=x"],
          want: /--ca-cert requires --ca-key or --external-ca/,
          exitCode: 1,
        }),
      ],
      "--ca-key": [
        without("--ca-key"),
        ...withRotate({ args: ["--ca-key=x"], want: /--ca-key requires --ca-cert/, exitCode: 1 }),
      ],
      "--cert-expiry": [
        without("--cert-expiry"),
        ...withRotate(bad("--cert-expiry", "soon", duration)),
      ],
      "--external-ca": [
        without("--external-ca"),
        ...withRotate({
          args: ["--external-ca=protocol=cfssl,url=https://x"],
          want: /--external-ca requires --ca-cert/,
          exitCode: 1,
        }),
      ],
    },
  },
  "swarm backup": {
    rest: ["/tmp/not-there-yet"],
    rows: {
      "--key-file": [bad("--key-file", "/does/not/exist/k", "a file that can be written")],
    },
  },
  "swarm restore": {
    rest: ["/etc/hostname"],
    rows: {
      ...restoreRows,
      "--key-file": [
        bad("--key-file", "/does/not/exist/k", file),
        bad("--key-file", "/dev/null", "a file with the key of the backup"),
        bad("--key-file", "/bin/sh", "a file with the key of the backup"),
      ],
      "--advertise-addr": address,
      "--listen-addr": address,
      "--data-path-addr": address,
    },
  },
  ...backupRows,
  "swarm address add": {
    rest: ["192.0.2.100"],
    rows: {
      "--hook": [bad("--hook", "", "the name of a service")],
      "--hook-timeout": [bad("--hook-timeout", "soon", duration)],
    },
  },
  "swarm address ls": { rest: [], rows: inspect },
  "swarm acme set": {
    rest: [],
    rows: {
      "--directory": ["", "http://ca.test/"].map((url) => bad("--directory", url, "https://")),
      "--email": {
        none: "the leader checks it: see test/unit/platform/sites/manager/certificates",
      },
      "--dns-hook": [bad("--dns-hook", "", "the name of a service")],
      "--dns-domain": byLeader,
      "--dns-resolver": byLeader,
      "--eab-kid": byLeader,
      "--eab-key-file": [bad("--eab-key-file", "/does/not/exist", file)],
      "--ca": [bad("--ca", "/does/not/exist", file), bad("--ca", "/dev/null", "as PEM")],
    },
  },
  "node add": {
    rest: ["ssh://127.0.0.1:1"],
    rows: {
      ...installing,
      "--name": [bad("--name", "a/b", "a name for a context")],
      "--managers": [bad("--managers", "0", "1 or more")],
      "--advertise-addr": [bad("--advertise-addr", "10.0.0.0/99", "an interface, a subnet")],
    },
  },
  "node upgrade": { rest: ["ssh://127.0.0.1:1"], rows: installing },
  "node reboot": { rest: ["self"], rows: hostEvent },
  "node retire": { rest: ["self"], rows: hostEvent },
  "node ls": { rest: [], rows: list },
  "node inspect": { rest: ["self"], rows: prettyInspect },
  "node ps": { rest: [], rows: list },
  "node update": {
    rest: ["self"],
    rows: {
      "--availability": [bad("--availability", "away", availability)],
      "--role": [bad("--role", "boss", "worker, manager")],
      "--label-add": [bad("--label-add", "=x", "key=value")],
      "--label-rm": [bad("--label-rm", "a=b", "a key, without =value")],
    },
  },
  dashboard: { rest: [], rows: { "--port": [bad("--port", "70000", "a port from 0 to 65535")] } },
  "node drain": { rest: ["self"], rows: { "--timeout": [bad("--timeout", "soon", duration)] } },
  "service ls": { rest: [], rows: list },
  "service ps": { rest: ["web"], rows: list },
  "service inspect": { rest: ["web"], rows: prettyInspect },
  "service logs": { rest: ["web"], rows: logChoice },
  "stack deploy": {
    rest: ["shop"],
    rows: {
      "--compose-file": [bad("--compose-file", "/does/not/exist", file)],
      "--resolve-image": [bad("--resolve-image", "often", "always, changed, never")],
      "--wait-timeout": [bad("--wait-timeout", "soon", duration)],
    },
  },
  deploy: {
    rest: [],
    rows: {
      "--env-from": { none: "it needs a project: see test/unit/cli/env/commands.test.ts" },
      "--file": [{ args: ["--file=/does/not/exist"], want: /\/does\/not\/exist/ }],
      "--compose-file": [bad("--compose-file", "/does/not/exist", file)],
      "--env-file": [{ args: ["--env-file=/none"], want: /there is no file \/none/ }],
      "--profile": { none: "only the compose files say which profiles there are" },
      "--project-directory": [{ args: ["--project-directory=/none"], want: /no folder \/none/ }],
      "--project-name": [
        { args: ["--project-name=a/b"], want: /"a\/b" cannot be the name of a stack/ },
      ],
      "--resolve-image": [bad("--resolve-image", "often", "always, changed, never")],
      "--on-undo": [bad("--on-undo", "never", "ask, warn, refuse, refuse-all")],
      "--accept": [bad("--accept", "all", "is not the name of a finding")],
      "--build-arg": [bad("--build-arg", "=x", "key=value")],
      "--with-file": { none: "it needs a project: see test/unit/cli/env/previews.test.ts" },
      "--drop-file": { none: "only the cluster knows which files it keeps" },
      "--expires": ["", "3", "0", "0d", "3 days", "366d"].map((text) =>
        bad("--expires", text, "between 1s and 365d"),
      ),
      "--wait-timeout": [
        bad("--wait-timeout", "soon", duration),
        bad("--wait-timeout", "0s", "between 1s and 168h"),
      ],
    },
  },
  "env set": {
    rest: ["A=b"],
    rows: { "--wait-timeout": [bad("--wait-timeout", "soon", duration)] },
  },
  "env unset": {
    rest: ["A"],
    rows: { "--wait-timeout": [bad("--wait-timeout", "soon", duration)] },
  },
  "env import": {
    rest: [".env"],
    rows: {
      "--as": ["", "/etc/a", "a/"].map((text) => bad("--as", text, "the path of an env file")),
      "--wait-timeout": [bad("--wait-timeout", "soon", duration)],
    },
  },
  "env ls": { rest: [], rows: list },
  "stack history": {
    rest: ["shop"],
    rows: { "--format": [bad("--format", "wide", "table, json")] },
  },
  "stack stop": {
    rest: ["shop"],
    rows: { "--wait-timeout": [bad("--wait-timeout", "soon", duration)] },
  },
  "stack start": {
    rest: ["shop"],
    rows: { "--wait-timeout": [bad("--wait-timeout", "soon", duration)] },
  },
  "volume cp": {
    rest: ["a", "v:/"],
    rows: {
      "--copy": [
        bad("--copy", "a/b", "the ID of a copy"),
        bad("--copy", "abc", "given with VOLUME:PATH as the source"),
      ],
      "--node": { none: "the leader looks nodes up" },
    },
  },
  "stack logs": { rest: ["shop"], rows: logChoice },
  rollback: {
    rest: ["shop"],
    rows: {
      "--cancel": [bad("--cancel", "last", "the number of a release")],
      "--to": [bad("--to", "last", "the number of a release")],
      "--wait-timeout": [bad("--wait-timeout", "soon", duration)],
      "--on-undo": [bad("--on-undo", "never", "ask, warn, refuse, refuse-all")],
      "--accept": [bad("--accept", "all", "is not the name of a finding")],
    },
  },
  "service history": {
    rest: ["web"],
    rows: { "--format": [bad("--format", "wide", "table, json")] },
  },
  "service rollback": {
    rest: ["web"],
    rows: {
      "--to": [
        bad("--to", "last", "the number of a revision"),
        bad("--to", "0", "the number of a revision"),
      ],
      "--if-revision": [bad("--if-revision", "0", "the number of a revision")],
    },
  },
  "service resume": {
    rest: ["web"],
    rows: { "--if-revision": [bad("--if-revision", "last", "the number of a revision")] },
  },
  "stack rollback": {
    rest: ["shop"],
    rows: {
      "--cancel": [bad("--cancel", "last", "the number of a release")],
      "--to": [
        bad("--to", "last", "the number of a release"),
        bad("--to", "0", "the number of a release"),
      ],
      "--wait-timeout": [bad("--wait-timeout", "soon", duration)],
      "--on-undo": [bad("--on-undo", "never", "ask, warn, refuse, refuse-all")],
      "--accept": [bad("--accept", "all", "is not the name of a finding")],
    },
  },
  "stack diff": {
    rest: ["shop"],
    rows: {
      "--profile": { none: "only the compose files say which profiles there are" },
      "--service": { none: "only the compose files say which services there are" },
      "--build-arg": [bad("--build-arg", "=x", "key=value")],
      "--with-file": { none: "it needs a project: see test/unit/cli/env/previews.test.ts" },
      "--drop-file": { none: "only the cluster knows which files it keeps" },
      "--env-from": { none: "it needs a project: see test/unit/cli/env/commands.test.ts" },
      "--compose-file": [bad("--compose-file", "/does/not/exist", file)],
      "--resolve-image": [bad("--resolve-image", "often", "always, changed, never")],
    },
  },
  "stack config": {
    rest: [],
    rows: {
      "--profile": { none: "only the compose files say which profiles there are" },
      "--compose-file": [bad("--compose-file", "/does/not/exist", file)],
    },
  },
  "stack ls": {
    rest: [],
    rows: { ...list, "--filter": [bad("--filter", "label=a", "name=PART")] },
  },
  "stack services": { rest: ["shop"], rows: list },
  "stack ps": { rest: ["shop"], rows: list },
  "network create": {
    rest: ["n1"],
    rows: {
      "--driver": [
        bad("--driver", "bridge2", "use bridge, or overlay", "daemon"),
        bad("--driver", "", "overlay or bridge"),
      ],
      "--subnet": [
        bad("--subnet", "10.0.0.0/99", "10.0.0.0/99", "daemon"),
        bad("--subnet", "", "10.1.0.0/24"),
      ],
      "--gateway": [
        bad("--gateway", "10.1.1.1", "together with its own --subnet"),
        {
          args: ["--subnet=10.1.0.0/24", "--gateway=10.2.0.1"],
          want: /gateway 10\.2\.0\.1: it is not an address within 10\.1\.0\.0\/24/,
          by: "daemon",
        },
      ],
      "--ip-range": [
        bad("--ip-range", "10.1.1.0/25", "together with its own --subnet"),
        {
          args: ["--subnet=10.1.0.0/24", "--ip-range=10.2.0.0/25"],
          want: /ip-range 10\.2\.0\.0\/25: it is not within 10\.1\.0\.0\/24/,
          by: "daemon",
        },
      ],
      "--aux-address": [
        bad("--aux-address", "a=10.1.1.1", "the ip is part of a --subnet"),
        {
          args: ["--subnet=10.1.0.0/24", "--aux-address=a=b"],
          want: /"a=b" for --aux-address: it must be name=ip/,
        },
      ],
      "--scope": [bad("--scope", "world", "swarm, or local")],
      "--config-from": [bad("--config-from", "", "the name of a network")],
      "--ipam-driver": [bad("--ipam-driver", "magic", "leave it out", "daemon")],
      "--ipam-opt": [bad("--ipam-opt", "=x", "key=value")],
      "--label": label,
      "--opt": [bad("--opt", "=x", "key=value")],
    },
  },
  "network check": { rest: [], rows: inspect },
  "network ls": { rest: [], rows: list },
  "network inspect": { rest: ["ingress"], rows: inspect },
  ...fileObjectRows("secret"),
  ...fileObjectRows("config"),
  "volume create": {
    rest: ["v1"],
    rows: {
      "--driver": {
        none: "nodes know their drivers: see test/integration/clients/bad-values.test.ts",
      },
      "--label": label,
      "--opt": [bad("--opt", "=x", "key=value")],
    },
  },
  "volume ls": { rest: [], rows: list },
  "volume inspect": { rest: ["v1"], rows: inspect },
  "volume rm": {
    rest: ["v1"],
    rows: {
      "--copy": [
        bad("--copy", "abc", "together with --cluster"),
        { args: ["--cluster", "--copy="], want: /--copy: it must be the ID of a copy/ },
      ],
    },
  },
  "volume use": {
    rest: ["v1", "self"],
    rows: {
      "--copy": [
        bad("--copy", "a/b", "the ID of a copy"),
        { args: ["--copy=abc", "--empty"], want: /'--empty' cannot be used with option '--copy/ },
      ],
    },
  },
  "volume prune": {
    rest: [],
    rows: { "--filter": [bad("--filter", "web", "key=value")] },
  },
  "image prune": { rest: [], rows: { "--filter": [bad("--filter", "old", "key=value")] } },
  "route logs": { rest: ["web"], rows: logChoice },
  "route top": {
    rest: ["shop.test"],
    rows: {
      "--since": [bad("--since", "soon", time), bad("--since", "8d", "in the last week")],
      "--until": [bad("--until", "soon", time), bad("--until", "8d", "in the last week")],
      "--limit": [bad("--limit", "0", "from 1 to 50"), bad("--limit", "51", "from 1 to 50")],
      "--format": [bad("--format", "yaml", "table or json")],
    },
  },
  "route maintenance on": {
    rest: ["shop.test"],
    rows: {
      "--page": [bad("--page", "/does/not/exist", file)],
      "--allow": { none: "the leader checks it: see test/unit/platform/sites/manager/routes" },
    },
  },
  "job ls": { rest: [], rows: list },
  "job inspect": { rest: ["web-m5x2k9qa"], rows: inspect },
  "job logs": { rest: ["web-m5x2k9qa"], rows: logChoice },
  "route ls": { rest: [], rows: list },
  "system df": { rest: [], rows: inspect },
  "image ls": { rest: [], rows: list },
  "image load": { rest: [], rows: { "--input": input } },
  "image pull": {
    rest: ["busybox"],
    rows: { "--platform": [bad("--platform", "linux//", "os/arch")] },
  },
  "image save": save,
  save,
  "image import": imported,
  import: imported,
  "image history": { rest: ["busybox"], rows: inspect },
  history: { rest: ["busybox"], rows: inspect },
  commit: { rest: ["web.1.abc"], rows: { ...newImage, "--author": { none: "any text is valid" } } },
  login: {
    rest: ["127.0.0.1:9"],
    rows: {
      "--username": [bad("--username", "a:b", "a name without a colon")],
      "--password": { none: "only the registry knows it" },
    },
  },
  "image inspect": { rest: ["busybox"], rows: inspect },
  images: { rest: [], rows: list },
  load: { rest: [], rows: { "--input": input } },
  pull: { rest: ["busybox"], rows: { "--platform": [bad("--platform", "linux//", "os/arch")] } },
  build: {
    rest: ["."],
    rows: {
      ...Object.fromEntries(
        ["--tag", "--target", "--platform", "--network", "--add-host"].map((flag) => [
          flag,
          { none: "the builder checks it: see test/integration/builds/build.test.ts" },
        ]),
      ),
      "--file": [bad("--file", "/does/not/exist", file)],
      "--build-arg": [bad("--build-arg", "=x", "key=value")],
      "--ssh": { none: "its paths are checked: see test/contract/build-session.test.ts" },
      "--build-context": [bad("--build-context", "more", "NAME=FOLDER")],
      "--label": label,
      "--secret": [
        bad("--secret", "src=a", "id=NAME"),
        bad("--secret", "id=a,src=/does/not", file),
      ],
      "--memory": [bad("--memory", "much", "a size")],
    },
  },
  ps: { rest: [], rows: list },
  exec,
  "service exec": exec,
  "service debug": {
    ...exec,
    rows: { ...exec.rows, "--image": [bad("--image", "my tools", "an image such as")] },
  },
  "service run": {
    ...exec,
    rows: {
      ...exec.rows,
      "--entrypoint": [bad("--entrypoint", '"sh -c', "all quotes closed")],
      "--resolve-image": [bad("--resolve-image", "often", "always, changed, never")],
    },
  },
  logs: { rest: ["web.1.abc"], rows: logChoice },
  inspect: { rest: ["web.1.abc"], rows: inspect },
  version: { rest: [], rows: inspect },
  info: { rest: [], rows: inspect },
  events: { rest: [], rows: { ...list, ...logTimes } },
  timeline: {
    rest: [],
    rows: {
      ...logTimes,
      "--project-name": [{ args: ["--project-name=a/b"], want: /"a\/b" cannot be the name/ }],
      "--node": { none: "only the record knows the names; monitoring/last-night tries one" },
    },
  },
  status: { rest: [], rows: inspect },
  "swarm silence": {
    rest: ["web"],
    rows: {
      "--kind": [bad("--kind", "disk", "must be one of address, backup", "daemon")],
      "--for": [
        bad("--for", "721h", "from 1s to 720h", "daemon"),
        bad("--for", "0s", "from 1s to 720h", "daemon"),
      ],
    },
  },
  "swarm unsilence": {
    rest: ["web"],
    rows: { "--kind": [bad("--kind", "disk", "must be one of address, backup", "daemon")] },
  },
  "swarm webhook set": {
    rest: ["http://127.0.0.1:9/hook"],
    rows: {
      ...receiver,
      "--stack": [bad("--stack", "a*b", "", "daemon")],
      "--severity": [bad("--severity", "loud", "critical")],
      "--heartbeat": [bad("--heartbeat", "soon", "must begin with https://", "daemon")],
      "--kind": [bad("--kind", "irc", "slack")],
      "--after": [
        bad("--after", "soon", "a duration such as 10s or 1m30s"),
        bad("--after", "0s", "from 1s to 24h", "daemon"),
      ],
      "--name": [bad("--name", "n".repeat(61), "at most 60 characters", "daemon")],
    },
  },
  "swarm webhook ls": { rest: [], rows: inspect },
  "swarm webhook show": { rest: [], rows: receiver },
  "swarm webhook test": { rest: [], rows: receiver },
  "swarm webhook unset": { rest: [], rows: receiver },
  "system doctor": { rest: [], rows: inspect },
  "system dial-stdio": {
    rest: [],
    rows: {
      "--user": [bad("--user", "", "a name of up to 64")],
      "--key": { none: "only skepd writes it, and checks it" },
    },
  },
  "user add": { rest: ["ci", "read"], rows: { "--key": [bad("--key", "/does/not/exist", file)] } },
  "user ls": { rest: [], rows: inspect },
  "user update": {
    rest: ["ci"],
    rows: {
      "--grant": [bad("--grant", "", "a right such as")],
      "--revoke": [bad("--revoke", ",", "a right such as")],
      "--key": [bad("--key", "/does/not/exist", file)],
      "--key-add": [bad("--key-add", "/does/not/exist", file)],
      "--key-rm": { none: "the leader knows the keys: see test/unit/rest/access/users.test.ts" },
    },
  },
  "access server-cert": {
    rest: ["west"],
    rows: {
      "--dir": { none: "a missing folder is created" },
      "--days": [bad("--days", "0", "from 1 to 7300")],
    },
  },
  "access client-cert": {
    rest: ["alice"],
    rows: {
      "--dir": [{ args: ["--dir=/nonexistent"], want: /has no CA/, exitCode: 1 }],
      "--days": [bad("--days", "7301", "from 1 to 7300")],
      "--out": { none: "a missing folder is created" },
    },
  },
  "context create": {
    rest: ["c1"],
    rows: {
      "--host": { none: "the program's own --host is read first: see contexts.test.ts" },
      "--docker": [
        bad("--docker", "x", "host=ADDRESS, and for TLS ca=FILE,cert=FILE,key=FILE"),
        bad(
          "--docker",
          "host=unix:///x,color=red",
          "host=ADDRESS, and for TLS ca=FILE,cert=FILE,key=FILE",
        ),
        {
          args: ["--host=unix:///a", "--docker=host=unix:///b"],
          want: /--docker: it must be omitted when --host is given/,
        },
      ],
      "--description": { none: "any text will do" },
    },
  },
  "context ls": { rest: [], rows: inspect },
  "context inspect": { rest: ["default"], rows: inspect },
};

function fileObjectRows(noun: "secret" | "config"): Record<string, OtherRows> {
  return {
    [`${noun} create`]: {
      rest: ["s1", "/etc/hostname"],
      rows: {
        "--label": label,
        ...(noun === "secret" ? { "--driver": [bad("--driver", "vault", "omitted")] } : {}),
        "--template-driver": [bad("--template-driver", "jinja", "use golang", "daemon")],
      },
    },
    [`${noun} update`]: {
      rest: ["s1"],
      rows: {
        "--label-add": [bad("--label-add", "=x", "key=value")],
        "--label-rm": [bad("--label-rm", "a=b", "a key, without =value")],
      },
    },
    [`${noun} ls`]: { rest: [], rows: list },
    [`${noun} inspect`]: { rest: ["s1"], rows: prettyInspect },
  };
}
