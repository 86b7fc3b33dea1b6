import { stackLabel } from "../../../../../src/api/syntax/stack-label.ts";
import {
  previewUsesOf,
  shareFindings,
} from "../../../../../src/platform/guard/manager/share-findings.ts";
import { aService, aServiceSpec } from "../../../../support/fakes/builders.ts";
import { stateWith } from "../../../../support/fakes/states.ts";
import { table } from "../../../../support/tables.ts";

function mounting(stack: string, mount: string) {
  const [source = "", mode] = mount.split(":");
  const mounts = [{ type: "BIND" as const, source, target: "/d", readOnly: mode === "ro" }];
  return aServiceSpec({
    annotations: { name: `${stack}_web`, labels: { [stackLabel]: stack } },
    task: { container: { image: "app", mounts } },
  });
}

table(
  "a preview's host path",
  ([production, preview]: [string, string]) => {
    const view = stateWith({
      service: [aService({ spec: mounting("shop", production) })],
      expiry: [{ id: "pr", lifetimeMs: 1000 }],
    });
    const after = previewUsesOf(view, new Map([["pr_web", mounting("pr", preview)]]));
    return shareFindings(view, [], after).map(({ name }) => name);
  },
  {
    "is shared inside production's": [["/srv/a", "/srv/a/b"], ["share:/srv/a/b"]],
    "is shared above one that production reads": [["/srv/a/b:ro", "/srv/a"], ["share:/srv/a"]],
    "is not shared read-only": [["/srv/a", "/srv/a:ro"], []],
    "is not shared beside production's": [["/srv/a", "/srv/ab"], []],
    "is not shared with a reader of its parent": [["/srv:ro", "/srv/a"], []],
    "is not shared if it holds no data": [["/etc/localtime", "/etc/localtime"], []],
  },
);
