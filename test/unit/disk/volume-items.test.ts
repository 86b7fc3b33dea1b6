import { volumeItems } from "../../../src/disk/volume-items.ts";
import { table } from "../../support/tables.ts";

table(
  "an entry of the volumes folder in `system df --verbose`",
  (entry: string) => volumeItems(new Map([[`/data/volumes/${entry}`, 1]])).map(({ name }) => name),
  {
    "is a volume": ["shop_db", ["shop_db"]],
    "says what a folder of Skep holds": [".copies", ["(stale and incoming copies)"]],
    "is left out if it is a record of Skep": [".homes.json", []],
  },
);
