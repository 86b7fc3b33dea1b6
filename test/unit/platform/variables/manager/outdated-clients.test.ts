import { hiddenValue } from "../../../../../src/api/syntax/diff-values.ts";
import type { CreateReleaseRequest } from "../../../../../src/gen/skep/CreateReleaseRequest.ts";
import type { Release } from "../../../../../src/gen/skep/Release.ts";
import { checkClientKeptInputs } from "../../../../../src/platform/variables/manager/outdated-clients.ts";
import { stateWith } from "../../../../support/fakes/states.ts";
import { accepted, type Parts, partOf, refused, table } from "../../../../support/tables.ts";

const builds = { secretVersions: { TOKEN: "1" } };
const withVersions = { origin: { inputs: { builds } } };
const outdated = refused(/the skep client of ann has Skep older than/);
const from = (inputs: object) => ({ origin: { user: "ann", inputs } });
const secret = (text: string) => ({
  ...from({ basedOn: 1, shell: { KEY: hiddenValue } }),
  secrets: [partOf<CreateReleaseRequest["secrets"][number]>({ data: Buffer.from(text) })],
});

table(
  "a client's request",
  ([request, current]: [Parts<CreateReleaseRequest>, Parts<Release>]) =>
    checkClientKeptInputs(
      stateWith(),
      partOf({ secrets: [], configs: [], ...request }),
      partOf<Release>(current),
    ),
  {
    "may keep the versions of build secrets": [[from({ builds }), withVersions], accepted],
    "may have none if the stack has none": [[from({}), {}], accepted],
    "may have no inputs, like the console's": [[{ origin: {} }, withVersions], accepted],
    "may roll back to a release without them": [
      [{ ...from({}), isRollback: true }, withVersions],
      accepted,
    ],
    "may not drop them": [[from({}), withVersions], outdated],
    "may write a secret beside a redacted variable": [[secret("plain"), {}], accepted],
    "may not write the placeholder into it": [[secret(`key=${hiddenValue}`), {}], outdated],
  },
);
