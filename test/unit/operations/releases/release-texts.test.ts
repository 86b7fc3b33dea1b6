import type { ReleaseJson } from "../../../../src/api/wire/release.ts";
import { uncomparedText } from "../../../../src/operations/releases/release-texts.ts";
import { partOf, table } from "../../../support/tables.ts";

const releaseOf = (number: number, variable: string) =>
  partOf<ReleaseJson>({
    Stack: "shop",
    Number: number,
    Services: [{ Name: "shop_db", Spec: { TaskTemplate: { ContainerSpec: { Env: [variable] } } } }],
  });

table(
  "the caveat of a diff from release 1",
  ([to, variable]: [number, string]) =>
    uncomparedText(releaseOf(1, variable), releaseOf(to, variable)),
  {
    "names the services with hidden values": [
      [2, "PW=(hidden)"],
      /shop_db were not compared.*env=shop/,
    ],
    "is absent if all values are shown": [[2, "PW=a"], ""],
    "is absent for the same release": [[1, "PW=(hidden)"], ""],
  },
);
