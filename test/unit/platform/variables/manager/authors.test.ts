import { writeChange } from "../../../../../src/platform/variables/manager/stored.ts";
import { stateWith } from "../../../../support/fakes/states.ts";
import { partOf, table } from "../../../../support/tables.ts";

const file = { path: ".env", values: { A: "1" } };

table(
  "the author of an imported file",
  (given: Partial<typeof file>) => {
    const tx = stateWith({
      variables: [
        { id: "shop", imports: { files: [{ ...file, user: "ann" }], marks: {}, replaced: [] } },
      ],
    });
    writeChange(
      tx,
      partOf({
        stack: "shop",
        values: {},
        removed: [],
        user: "bob",
        imports: { marks: {}, files: [{ ...file, ...given }] },
      }),
      0,
    );
    return tx.get("variables", "shop")?.imports?.files[0]?.user;
  },
  {
    "stays if nothing changes": [{}, "ann"],
    "changes with its values": [{ values: { A: "2" } }, "bob"],
    "changes with its path": [{ path: "web.env" }, "bob"],
  },
);
