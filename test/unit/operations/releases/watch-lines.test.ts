import type { ReleaseJson } from "../../../../src/api/wire/release.ts";
import type { OutdatedProxyJson, RouteListJson } from "../../../../src/api/wire/route.ts";
import { watchingText, watchLines } from "../../../../src/operations/releases/watch-lines.ts";
import type { OperationSession } from "../../../../src/operations/session.ts";
import { asyncTable, type Parts, partOf } from "../../../support/tables.ts";

const route = { Host: "shop.test", Path: "", ServiceName: "shop_web", Stack: "shop", Options: [] };
const up = { State: "working", IsUp: true } as const;

asyncTable(
  "a deploy shows its URLs early",
  ([release, OutdatedProxies = []]: [Parts<ReleaseJson>, Parts<OutdatedProxyJson>[]?]) => {
    const list = async () =>
      partOf<RouteListJson>({ Routes: [route, { ...route, Stack: "blog" }], OutdatedProxies });
    const session = partOf<OperationSession>({ client: { routes: { list } } });
    return watchLines(session)(partOf<ReleaseJson>({ Stack: "shop", ...release }));
  },
  {
    "when only the monitor period is left": [
      [{ Progress: [{ State: "done" }, up] }],
      [watchingText, "  https://shop.test -> shop_web"],
    ],
    "not while a service is starting": [[{ Progress: [up, { State: "working" }] }], []],
    "not while a service waits": [[{ Progress: [up, { State: "waiting" }] }], []],
    "not while a proxy lacks the routes": [[{ Progress: [up] }, [{ State: "pending" }]], []],
    "not on the way back": [[{ Progress: [up], Failure: { Message: "it crashed" } }], []],
    "not after the end": [[{ Progress: [{ State: "done" }] }], []],
  },
);
