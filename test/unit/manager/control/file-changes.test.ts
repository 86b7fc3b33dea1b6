import assert from "node:assert/strict";
import { must } from "../../../../src/base/assert.ts";
import type { ContentChange } from "../../../../src/gen/skep/ContentChange.ts";
import type { FileTable } from "../../../../src/manager/common/file-references.ts";
import type { Admission, FileUpdate } from "../../../../src/manager/control/admission.ts";
import { changeFile } from "../../../../src/manager/control/change-file.ts";
import { removeFile } from "../../../../src/manager/control/secrets-and-configs.ts";
import { earlierVersionWarnings } from "../../../../src/manager/control/service-references.ts";
import { aService, aServiceSpec, aTaskSpec } from "../../../support/fakes/builders.ts";
import { aFile, aNamedService, type State, stateWith } from "../../../support/fakes/states.ts";
import { having, partOf, refused, table } from "../../../support/tables.ts";
import { ofShop } from "../../platform/storage/manager/volumes/mounting-services.ts";

const [current, earlier] = [
  aFile("key", "a"),
  { ...aFile("key"), id: "old", superseded: { seconds: 1 } },
];
const using = (secretId: string) => ({
  task: aTaskSpec({ container: { secrets: [{ secretId, secretName: "key" }] } }),
});
const leaving = (id: string) => ({
  service: [
    aService({ previousSpec: aServiceSpec(using(id)), updateStatus: { state: "UPDATING" } }),
  ],
});
const veto: Admission = {
  checkFileRemoval: () => assert.fail("vetoed"),
  checkSecret: () => assert.fail("vetoed"),
};

table(
  "the versions of a secret that a removal leaves",
  ([ref, given, admissions = []]: [string, State, Admission[]?]) => {
    const tx = stateWith({ secret: [current, earlier], ...given });
    removeFile(tx, "secret", ref, { admissions, nowMs: 9000 });
    return [...tx.all("secret")].map(({ id, superseded }) => [id, superseded?.seconds]);
  },
  {
    "none if it is unused": [["key", {}], []],
    "those of other names": [
      ["key", { secret: [current, aFile("other")] }],
      [["id-other", undefined]],
    ],
    "the current one if an earlier one is named": [["old", {}], [["id-key", undefined]]],
    "the one that a rollback needs, as an earlier version": [
      ["key", leaving("id-key")],
      [["id-key", 9]],
    ],
    "an earlier one that a rollback needs, with its date": [["key", leaving("old")], [["old", 1]]],
    "all if that earlier one is named": [
      ["old", leaving("old")],
      refused(/service: web \(its update/),
    ],
    "all if services name it": [
      ["key", { service: ["a", "b"].map((name) => aNamedService(name, using("id-key"))) }],
      refused(/services: a, b$/),
    ],
    "all if an admission needs the name": [["key", {}, [veto]], refused(/vetoed/)],
    "the current one, which is enough for that admission": [
      ["old", {}, [veto]],
      [["id-key", undefined]],
    ],
  },
);

table(
  "an update of labels",
  ([kind, id, name, text]: [FileTable, string, string, string]) => {
    const tx = stateWith({ secret: [current], config: [current, earlier] });
    const requested = partOf<FileUpdate["requested"]>({
      annotations: { name, labels: { a: "b" } },
      data: Buffer.from(text),
    });
    changeFile(
      tx,
      partOf({ table: kind, stored: must(tx.get(kind, id), id), requested }),
      partOf<ContentChange>({ deployedStack: "" }),
      [veto],
    );
    return tx.get(kind, id)?.spec;
  },
  {
    "may repeat the content": [
      ["config", "id-key", "key", "a"],
      having({ annotations: { labels: { a: "b" } } }),
    ],
    "may omit it": [["config", "id-key", "key", ""], having({ data: Buffer.from("a") })],
    "may not change it": [["config", "id-key", "key", "b"], refused(/change the data with/)],
    "may not rename": [["config", "id-key", "other", ""], refused(/Labels are allowed$/)],
    "may not name an earlier version": [
      ["config", "old", "key", ""],
      refused(/update key instead/),
    ],
    "needs admission for a secret": [["secret", "id-key", "key", ""], refused(/vetoed/)],
  },
);

table(
  "the warnings about an earlier version",
  (given: State) => earlierVersionWarnings(stateWith(given), aServiceSpec(using("old"))),
  {
    "say how to spread it": [{ secret: [current, earlier] }, having([/skep secret update key/])],
    "say that the name is gone": [{ secret: [earlier] }, having([/removed secret key/])],
  },
);

table(
  "a deploy changes the content of a config",
  (deployedStack: string) => {
    const tx = stateWith({
      config: [{ id: "c", spec: { annotations: { name: "key", labels: ofShop } } }],
    });
    const update = partOf<FileUpdate>({
      table: "config",
      stored: must(tx.get("config", "c"), "the config"),
      requested: current.spec,
    });
    return changeFile(tx, update, partOf<ContentChange>({ deployedStack }), [
      { changeContent: () => ({ id: "next" }) },
    ]).id;
  },
  {
    "of its own stack": ["shop", "next"],
    "of no other": ["blog", refused(/key does not belong to stack blog/)],
  },
);
