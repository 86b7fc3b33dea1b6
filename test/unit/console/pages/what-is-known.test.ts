import type { RouteJson } from "../../../../src/api/wire/route.ts";
import { messagesOf } from "../../../../src/console/pages/api/answer-messages.ts";
import { repositoryUses, routesUsing } from "../../../../src/console/pages/lists/other-users.ts";
import { tailPerTask } from "../../../../src/console/pages/logs/log-buffer.ts";
import { emptyChartsText } from "../../../../src/console/pages/metrics/empty-text.ts";
import { staleNotes } from "../../../../src/console/pages/shell/stale-notes.ts";
import { partOf, table } from "../../../support/tables.ts";

table(
  "the messages of an answer",
  ([body, header]: [unknown, string?]) =>
    messagesOf(body, header ?? null).map(({ kind, text }) => `${kind} ${text}`),
  {
    "are none for an empty body": [[undefined], []],
    "are none for Docker's empty fields": [[{ Warning: "", Warnings: null }], []],
    "come from the header": [
      ["id", '299 skepd "a", 299 skepd "b"'],
      ["warning a", "warning b"],
    ],
    "come from each field": [
      [{ Warning: "a", Warnings: ["b"], Messages: [{ kind: "notice", text: "c" }] }],
      ["warning a", "warning b", "notice c"],
    ],
  },
);

const live = { value: [], error: undefined };
table(
  "the notes about failed polls",
  (polls: Parameters<typeof staleNotes>) => staleNotes(...polls),
  {
    "are none while all is live": [[live, live], []],
    "say that no problem is known": [
      [{ value: undefined, error: "late" }, live],
      ["The problems cannot be read, so none are shown: late"],
    ],
    "cover the check of single actions": [
      [live, live, "late"],
      ["Your rights cannot be read, so only the actions that they last allowed are offered: late"],
    ],
  },
);

table(
  "a card without charts says that nothing was measured",
  (given: Parameters<typeof emptyChartsText>) => emptyChartsText(...given).startsWith("Nothing"),
  {
    "to a reader": [[{ kind: "node" }, ["read"]], true],
    "to a deployer of its stack": [[{ stack: "pr-1" }, ["deploy=pr-*"]], true],
    "not to a deployer, about a host": [[{ kind: "node" }, ["deploy=*"]], false],
    "not while the rights are unknown": [[{}, undefined], false],
  },
);

const routes = [
  partOf<RouteJson>({ Host: "a.test", Path: "/x", Options: ["login=Staff", "error-page=sorry"] }),
  partOf<RouteJson>({
    Host: "b.test",
    Path: "",
    Options: [],
    Certificate: { Issuer: "secret", IssuerName: "tls" },
  }),
];
table(
  "the routes that use",
  ([kind, name]: ["secret" | "config", string]) => routesUsing(kind, name, routes),
  {
    "a login": [["secret", "staff"], ["a.test/x"]],
    "a certificate": [["secret", "tls"], ["b.test"]],
    "an error page": [["config", "sorry"], ["a.test/x"]],
    "a config with the name of a secret": [["config", "tls"], []],
  },
);

table(
  "the repository uses",
  (name: string) => repositoryUses(name, { Location: "s3", PasswordSecret: "p", S3CASecret: "ca" }),
  { "each of its secrets": ["ca", true], "no secret named like its location": ["s3", false] },
);

table("the lines that are requested of each task", tailPerTask, {
  "are all for one task": [1, 2000],
  "are all without a task": [0, 2000],
  "are fewer for many tasks": [100, 200],
});
