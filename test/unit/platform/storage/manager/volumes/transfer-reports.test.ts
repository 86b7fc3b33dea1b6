import type { TransferReportInput } from "../../../../../../src/gen/skep/TransferReport.ts";
import { transferReportOf } from "../../../../../../src/platform/storage/manager/volumes/advance-transfer.ts";
import { aHost, aVolume } from "../../../../../support/fakes/states.ts";
import { table } from "../../../../../support/tables.ts";

const transfer = { id: "t", copyId: "new" };

table(
  "a transfer goes by",
  (report: TransferReportInput) =>
    transferReportOf(
      aVolume({ transfer }),
      aHost(2, { volumes: { transfers: [{ transferId: "t", copyId: "new", ...report }] } }),
    ) !== undefined,
  {
    "its own report": [{}, true],
    "none of an earlier transfer": [{ transferId: "old" }, false],
    "none of another volume that moves with it": [{ copyId: "other" }, false],
  },
);
