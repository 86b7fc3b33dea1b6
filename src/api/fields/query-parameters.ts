import { applied, each, type Fields, refused, type Table, table, warned } from "./field.ts";

/** Accepts a boolean parameter silently if it is false. */
const unlessOff = { except: ["0", "false"] };
const logNames = "follow stdout stderr since until timestamps tail";
const onePlatform = applied("fails unless the image has this platform");
const oneManifest = warned("an image has one platform", unlessOff);
const allApplied = (names: string): Fields => each(names, applied());

const buildParameters: Fields = {
  ...allApplied(
    "dockerfile t extrahosts q nocache pull buildargs labels networkmode platform target",
  ),
  ...allApplied(
    "memory memswap cpushares cpusetcpus cpusetmems cpuperiod cpuquota shmsize ulimits",
  ),
  ...each("rm forcerm", applied("no build leaves a container")),
  stack: applied("skips the build if a release of this stack has an image of the same inputs"),
  dryRun: applied("with stack, only reports whether the build would be skipped"),
  ofDeployers: applied("with dryRun, also finds a deployer's image that runs without privileges"),
  cachefrom: warned("builds use only the node's own cache", { except: ["[]", "null"] }),
  version: applied("with 2, the output is BuildKit's progress"),
  session: applied("with version 2, gives secrets, logins and ssh agents"),
  buildid: applied("a build ends when its client disconnects"),
  remote: refused("it does not fetch build contexts; build from a directory", {
    except: ["client-session"],
  }),
  squash: refused("copy the files into a new stage instead", unlessOff),
  outputs: refused("a build makes an image", { except: ["[]", "null"] }),
  cgroupparent: refused("the daemon's option of that name applies to all builds"),
  securityopt: refused("it is for Windows"),
  isolation: refused("it is for Windows", { except: ["default"] }),
};

const byRoutes: Readonly<Record<string, Fields>> = {
  "GET /containers/json": allApplied("all limit size filters"),
  "POST /containers/create": allApplied("name platform"),
  "GET /containers/{id}/json": allApplied("size"),
  "GET /containers/{id}/top": allApplied("ps_args"),
  "GET /containers/{id}/logs": {
    ...allApplied(logNames),
    details: warned("log lines have no extra attributes", unlessOff),
  },
  "GET /containers/{id}/stats": allApplied("stream one-shot"),
  "POST /containers/{id}/resize, POST /exec/{id}/resize": allApplied("h w"),
  "POST /containers/{id}/start": {
    detachKeys: warned("pass them to the attach endpoint"),
    ...each("checkpoint checkpoint-dir", refused("containers have no checkpoints")),
  },
  "POST /containers/{id}/stop, POST /containers/{id}/restart": allApplied("signal t"),
  "POST /containers/{id}/kill": allApplied("signal"),
  "POST /containers/{id}/rename": allApplied("name"),
  "POST /containers/{id}/attach": allApplied("detachKeys logs stream stdin stdout stderr"),
  "POST /containers/{id}/wait": allApplied("condition"),
  "DELETE /containers/{id}": allApplied("v force link"),
  "HEAD /containers/{id}/archive, GET /containers/{id}/archive": allApplied("path"),
  "PUT /containers/{id}/archive": allApplied("path noOverwriteDirNonDir copyUIDGID"),
  "GET /images/json": {
    ...allApplied("filters shared-size"),
    ...each("all digests", applied("the list always includes all images and their digests")),
    manifests: oneManifest,
    identity: warned("signatures are not checked", unlessOff),
  },
  "POST /build": buildParameters,
  "POST /build/prune": {
    ...each(
      "all filters keep-storage reserved-space max-used-space",
      applied("the cache is kept or removed as a whole"),
    ),
    "min-free-space": refused("limit the cache with max-used-space", unlessOff),
  },
  "POST /images/create": {
    ...allApplied("fromImage fromSrc repo message changes platform"),
    tag: applied("without one, only latest is pulled, which the output says"),
  },
  "GET /images/{name*}/json": { platform: onePlatform, manifests: oneManifest },
  "GET /images/{name*}/history, GET /images/{name*}/get": { platform: onePlatform },
  "GET /images/get": { names: applied(), platform: onePlatform },
  "POST /images/{name*}/push": { tag: applied(), platform: onePlatform },
  "POST /images/{name*}/tag": allApplied("repo tag"),
  "DELETE /images/{name*}": {
    force: applied(),
    noprune: applied("the parents of an image are never removed with it"),
    platforms: onePlatform,
  },
  "POST /images/load": { quiet: applied(), platform: applied("only the node's own platform") },
  "POST /commit": allApplied("container repo tag comment author pause changes"),
  "GET /events": {
    ...allApplied("since until filters"),
    tail: applied("with since, returns only the last N stored events of the swarm"),
  },
  "GET /system/df": {
    type: applied(),
    verbose: applied("from API 1.52, adds `Items` to the totals; the older lists are always there"),
  },
  "GET /networks/{id}": allApplied("verbose scope"),
  "DELETE /volumes/{name}, DELETE /nodes/{id}, POST /swarm/leave": allApplied("force"),
  "POST /swarm/update": allApplied(
    "version rotateWorkerToken rotateManagerToken rotateManagerUnlockKey",
  ),
  "GET /services": allApplied("filters status"),
  "GET /services/{id}": allApplied("insertDefaults"),
  "POST /services/{id}/update": allApplied("version registryAuthFrom rollback restoreValues"),
  "GET /services/{id}/logs": allApplied(`${logNames} details access`),
  "GET /tasks/{id}/logs": allApplied(`${logNames} details`),
  "POST /nodes/{id}/update, POST /secrets/{id}/update, POST /configs/{id}/update":
    allApplied("version"),
  "GET /volumes, GET /networks, GET /plugins": allApplied("filters"),
  "GET /nodes, GET /tasks, GET /secrets, GET /configs": allApplied("filters"),
  "POST /containers/prune, POST /images/prune": allApplied("filters"),
  "POST /volumes/prune, POST /networks/prune": allApplied("filters"),
};

/** The query parameters of Docker's API routes, keyed by method and path pattern. */
export const queryParameters: ReadonlyMap<string, Table> = new Map(
  Object.entries(byRoutes).flatMap(([routes, fields]) =>
    routes.split(", ").map((route) => [route, table(fields)] as const),
  ),
);
