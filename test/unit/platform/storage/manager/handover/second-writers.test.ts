import { stackLabel } from "../../../../../../src/api/syntax/stack-label.ts";
import type { Service } from "../../../../../../src/gen/skep/Service.ts";
import type { VolumeInput } from "../../../../../../src/gen/skep/Volume.ts";
import { checkDatabaseServers } from "../../../../../../src/platform/storage/manager/handover/databases.ts";
import {
  checkImplicitWriters,
  checkOrphanWriters,
  checkOtherStacks,
} from "../../../../../../src/platform/storage/manager/handover/other-writers.ts";
import {
  pathsToKeep,
  takeOverAlone,
} from "../../../../../../src/platform/storage/manager/handover/take-over.ts";
import {
  aVolume,
  type State,
  stateWith,
  stateWithData,
} from "../../../../../support/fakes/states.ts";
import { accepted, having, refused, table } from "../../../../../support/tables.ts";
import {
  aHostWithPath,
  aMount,
  aMounter,
  anEdit,
  anonymous,
  composed,
  type Mounting,
  ofShop,
  scaledTo,
  specIn,
  usedBy,
} from "../volumes/mounting-services.ts";

const redis = (name: string, given: Mounting = {}, mount = "/srv") =>
  aMounter(name, [mount], { image: "redis:7", ...given });
const [own, first] = [redis("shop_db"), redis("blog_db")];
const corrupts = refused(/shop_db would start a second database server .* of service blog_db/);
const [args, built] = [["--other"], { image: "built:1", env: ["PGDATA=/data/pg"] }];
const pinned = [redis("shop_db", { on: 1 }), redis("blog_db", { on: 2 })] as const;

table(
  "a database server beside another stack's",
  ([mine, theirs, given]: [Service, Service, State?]) =>
    checkDatabaseServers(stateWithData({ service: [theirs], ...given }), anEdit([], [mine]), [
      specIn(theirs),
    ])[0],
  {
    "is refused in the same folder": [[own, first], corrupts],
    "may have a folder above": [[own, redis("blog_db", {}, "/srv/blog")], accepted],
    "is recognised by PGDATA": [[redis("shop_db", built), redis("blog_db", built)], corrupts],
    "is recognised by its name despite another command": [
      [own, redis("blog_db", { args })],
      corrupts,
    ],
    "may meet a tool with another name and command": [
      [own, redis("blog_dump", { args: ["/snapshot.sh"] })],
      accepted,
    ],
    "may meet another program": [[own, redis("blog_db", { image: "restic:1" })], accepted],
    "may meet one without replicas": [[own, redis("blog_db", scaledTo(0))], accepted],
    "may meet one that is stopped": [
      [own, redis("blog_db", { service: { stopped: true } })],
      accepted,
    ],
    "may run on another node": [[...pinned], accepted],
    "is refused there on a file server": [
      [...pinned, { node: [1, 2].map((n) => aHostWithPath(n, { kind: "PATH_SHARED" })) }],
      corrupts,
    ],
  },
);

const defining = (name: string, given: Mounting = {}) =>
  aMounter(name, [aMount("data", { labels: { [stackLabel]: name.slice(0, 4) } })], given);
const plain = (...names: string[]) => names.map((name) => aMounter(name, []));
const [shop, blog] = [defining("shop_db"), defining("blog_db")];
const [isCopy, shares] = [
  refused(/shop is a second copy of stack blog/),
  having([/of stack blog writes too/]),
];

table(
  "a stack that defines another's volume",
  ([mine, theirs, volume]: [Service[], Service[], VolumeInput?]) =>
    checkOtherStacks(
      stateWithData({ volume: [aVolume(volume)] }),
      anEdit([], mine),
      theirs.map(specIn),
    ),
  {
    "is refused with the same services": [[[shop], [blog]], isCopy],
    "is warned once it has used the volume": [[[shop], [blog], usedBy("shop_db")], shares],
    "is refused if it has only named it": [
      [[shop], [blog], { users: [{ service: "shop_db" }] }],
      isCopy,
    ],
    "is warned with another program": [
      [[shop], [defining("blog_db", { image: "other:1" })]],
      shares,
    ],
    "is warned with only half its services in common": [
      [
        [shop, ...plain("shop_web")],
        [blog, ...plain("blog_api", "wiki_web")],
      ],
      shares,
    ],
    "is refused despite a rename": [
      [
        [shop, ...plain("shop_web")],
        [defining("blog_sql"), ...plain("blog_web")],
      ],
      isCopy,
    ],
    "is warned if name and command differ": [
      [
        [shop, ...plain("shop_web")],
        [defining("blog_sql", { args }), ...plain("blog_web")],
      ],
      shares,
    ],
  },
);

table(
  "a new writer beside a service outside the request",
  ([given, isWholeStack]: [Mounting, boolean]) => {
    const stray = aMounter("shop_old", ["data"], given);
    return checkOrphanWriters({
      ...anEdit([stray], [stray, shop]),
      requested: [specIn(shop)],
      isWholeStack,
    });
  },
  {
    "is refused as a rename in a deploy": [[{}, true], refused(/put both into the files/)],
    "is warned in a deploy with another command": [
      [{ args }, true],
      having([/is not in the files and stays/]),
    ],
    "is warned alone with the same command": [[{}, false], having([/runs the same program/])],
    "passes alone with another command": [[{ args }, false], []],
  },
);

const stateful = aMounter("shop_db", [""], { ...composed, service: { kept: {} } });
const inherited = {
  volume: [
    aVolume({
      kept: {
        volumes: [
          { name: anonymous, slot: 1, path: "/data", labels: ofShop, heir: { name: "data" } },
        ],
      },
    }),
  ],
};
const stillHas = having([
  /shop_web will write volume data, which service shop_db still has at \/data/,
]);

table(
  "a new writer of the heir of an anonymous volume",
  (old: Service) =>
    checkImplicitWriters(stateWithData(inherited), anEdit([old], [stateful, aMounter("shop_web")])),
  {
    "may take over the mount in the same edit": [shop, []],
    "is warned if the service has mounted another volume": [
      aMounter("shop_db", ["log:/log"]),
      stillHas,
    ],
    "is warned if a third service has mounted it": [aMounter("shop_api"), stillHas],
  },
);

table(
  "a service with such an heir",
  (serviceId: string) =>
    pathsToKeep(
      stateWithData({
        ...inherited,
        release: [{ id: "shop/1", stack: "shop", steps: [{ serviceId, before: shop.spec }] }],
      }),
      stateful,
      new Map(),
    ),
  {
    "gives it up when the release takes its mount": ["shop_db", []],
    "keeps it when the release takes another's": ["shop_web", ["data"]],
  },
);

table(
  "a service that has yielded a volume",
  ([mounts, others]: [string[], Service[]]) => {
    const old = aMounter("shop_db", mounts, { service: { handover: { yielded: ["data"] } } });
    return (
      takeOverAlone(stateWith({ service: [old, ...others] }), { ...old, spec: shop.spec }, old)
        .handover?.yielded.length === 0
    );
  },
  {
    "gets it back by adding the mount": [[[], [aMounter("shop_web")]], true],
    "does not by another update": [[["data"], [aMounter("shop_web")]], false],
    "does once nobody holds it": [[["data"], plain("shop_web")], true],
  },
);
