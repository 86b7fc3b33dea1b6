import type { ConsoleClient } from "./console-client.ts";

/**
 * One piece of work, as each client does it. A text is a shell command, which runs in the folder of the deployed
 * project `shop`. Its variables are `$RUN`, which differs in each run, `$REPLICAS`, and the containers `$TASK` of
 * `shop_s0` and `$LOGGER` of the service `logger`.
 */
export interface Work {
  readonly name: string;
  /** Runs against both daemons. With dockerd, it gives the figures that all others are compared with. */
  readonly docker?: string;
  /** Docker's nearest equivalent, if it has no such command. It runs only against dockerd. */
  readonly peer?: string;
  readonly skep?: string;
  readonly console?: (client: ConsoleClient) => Promise<unknown>;
  /** These two are not timed. `$CLI` is the daemon's own client. */
  readonly before?: string;
  readonly after?: string;
  /** The work lasts until the service `temp` has this multiple of `$REPLICAS` running tasks, all of its latest spec. */
  readonly replicas?: number;
  /** The daemon goes on after the command. Its CPU time and memory count until it is at rest. */
  readonly isDetached?: boolean;
  /** The work takes a fixed time, so its CPU time is compared. */
  readonly isWait?: true;
}

const both = (line: string) => ({ name: line, docker: `docker ${line}`, skep: `skep ${line}` });
const onlySkep = (line: string) => ({ name: line, skep: `skep ${line}` });
const get = (path: string) => (client: ConsoleClient) => client.get(path);

const stackDeploy = (stack: string) =>
  `stack deploy -d --resolve-image never -c ../${stack}/compose.yaml ${stack}`;
const deploy = "skep deploy -d --resolve-image never";
const createTemp = `service create -d --no-resolve-image --name temp --replicas $REPLICAS --stop-signal KILL skep-test sleep 100000`;
const withTemp = { before: `$CLI ${createTemp}`, after: "$CLI service rm temp" };
const inTask = (line: string) => `docker exec $TASK ${line}`;

const reads: Work[] = [
  both("version"),
  both("info"),
  both("ps"),
  { ...both("inspect $TASK"), name: "inspect CONTAINER" },
  both("images"),
  { ...both("volume ls"), console: get("/volumes") },
  { ...both("network ls"), console: get("/networks") },
  { ...both("secret ls"), console: get("/secrets") },
  { ...both("node ls"), console: get("/nodes") },
  both("node ps"),
  { ...both("service ls"), console: get("/services?status=true") },
  both("service ps shop_s0"),
  { ...both("service inspect shop_s0"), console: get("/services/shop_s0") },
  both("stack ls"),
  both("stack services shop"),
  both("stack ps shop"),
  {
    name: "stack config",
    peer: "docker stack config -c compose.yaml",
    skep: "skep stack config",
    console: (client) => client.post("/console/stack/files", { name: "shop" }),
  },
  { name: "top", peer: "docker stats --no-stream", skep: "skep top --no-stream" },
  { ...both("events --since 1h --until 0s"), name: "events" },
  { ...onlySkep("timeline"), console: get("/swarm/timeline") },
  { name: "status", skep: "skep status; [ $? -le 1 ]" },
  { name: "overview", console: (client) => client.firstMessage("/console/cluster") },
  onlySkep("route ls"),
  onlySkep("job ls"),
  onlySkep("env ls"),
  onlySkep("stack history"),
  onlySkep("service history s0"),
  {
    name: "deploy --dry-run",
    skep: "skep deploy --dry-run --resolve-image never",
    console: (client) => client.previewStack("shop"),
  },
];

const bulk: Work[] = [
  { ...both("logs $LOGGER"), name: "logs CONTAINER" },
  { ...both("service logs logger"), console: get("/services/logger/logs?stdout=1&stderr=1") },
  both("service logs --tail 100 logger"),
  { ...both("exec $TASK true"), name: "exec" },
  { name: "service exec", peer: inTask("true"), skep: "skep service exec s0 true" },
  {
    name: "service exec, a large input",
    peer: "docker exec -i $TASK wc -c < ../large",
    skep: "skep service exec -i s0 wc -c < ../large",
  },
  ...[
    { what: "a large file", path: "large" },
    { what: "many files", path: "app" },
  ].flatMap(({ what, path }): Work[] => {
    const [put, after] = [
      `docker cp ../${path} $TASK:/data/copy`,
      `${inTask("rm -r /data/copy")} && rm -rf ../copy`,
    ];
    const fetched = {
      docker: "docker cp $TASK:/data/copy ../copy",
      skep: "skep volume cp -q data0:/copy ../copy",
    };
    return [
      {
        name: `cp in, ${what}`,
        docker: put,
        skep: `skep volume cp -q ../${path} data0:/copy`,
        after,
      },
      { name: `cp out, ${what}`, before: put, ...fetched, after },
    ];
  }),
  { ...both("build -q -t app ../app"), name: "build, unchanged", before: "$CLI build -q ../app" },
  {
    ...both("build -q -t app ../app"),
    name: "build, a changed file",
    before: "echo $RUN >> ../app/main.sh",
  },
  { ...both("build -q --no-cache -t app ../app"), name: "build, no cache" },
  { ...both("save -o ../image.tar bulky"), name: "save" },
  {
    ...both("load -q -i ../image.tar"),
    name: "load",
    before: "$CLI save -o ../image.tar bulky && $CLI rmi bulky",
  },
];

const changes: Work[] = [
  {
    ...both("secret create temp compose.yaml"),
    name: "secret create",
    after: "$CLI secret rm temp",
  },
  { ...both("volume create temp"), after: "$CLI volume rm temp" },
  { ...both("network create -d overlay temp"), after: "$CLI network rm temp" },
  { ...both(createTemp), name: "service create", replicas: 1, after: withTemp.after },
  {
    ...both("service scale -d temp=$((2 * REPLICAS))"),
    name: "service scale",
    console: (client) => client.doubleReplicas("temp"),
    ...withTemp,
    replicas: 2,
  },
  {
    ...both("service update -d --no-resolve-image --update-parallelism 10 --env-add A=b temp"),
    name: "service update",
    ...withTemp,
    replicas: 1,
  },
  { ...both("service rm temp"), before: withTemp.before, replicas: 0 },
  { ...both(stackDeploy("spare")), name: "stack deploy, first", after: "$CLI stack rm spare" },
  { ...both(stackDeploy("shop")), name: "stack deploy, unchanged" },
  { name: "deploy, unchanged", peer: `docker ${stackDeploy("shop")}`, skep: deploy },
  {
    name: "deploy, a changed variable",
    peer: `MODE=$RUN docker ${stackDeploy("shop")}`,
    skep: `MODE=$RUN ${deploy}`,
  },
  { name: "rollback", before: `MODE=$RUN ${deploy}`, skep: "skep rollback -d -y" },
  { name: "env set", skep: "skep env set -d -y MODE=$RUN", after: "skep env unset -d -y MODE" },
  {
    ...both("stack rm --detach spare"),
    name: "stack rm",
    before: `$CLI ${stackDeploy("spare")}`,
    console: (client) => client.post("/console/stack/remove", { name: "spare" }),
  },
];

const waits: Work[] = [
  { name: "an idle daemon, 20 s", peer: "sleep 20", skep: "sleep 20", isWait: true },
  {
    name: "a deploy of sites that waits, 20 s",
    before: `cd ../sites && if [ $CLI = skep ]; then ${deploy}; else docker ${stackDeploy("sites")}; fi`,
    peer: "sleep 20",
    skep: "sleep 20",
    after: "$CLI stack rm sites",
    isWait: true,
  },
];

export const works: readonly Work[] = [
  ...reads,
  ...bulk,
  ...changes.map((work) => ({ ...work, isDetached: true })),
  ...waits,
];
