import { previousVersion, skepVersion } from "../../../src/base/version.ts";
import { checkClientVersion, checkReleaseClient } from "../../../src/rest/outdated-clients.ts";
import { accepted, refused, table } from "../../support/tables.ts";

const named = { "x-skep-client": "ann@laptop" };
const deploy = { Client: "ann@laptop", Files: ["compose.yaml"] };
const Revision = "r";

table("a client", (agent?: string) => checkClientVersion({ ...named, "user-agent": agent }), {
  "may be this version": [`skep/${skepVersion}`, accepted],
  "may be the previous release": [`skep/${previousVersion}`, accepted],
  "may state nothing": [undefined, accepted],
  "may be another program": ["Docker-Client/0.1.0 (linux)", accepted],
  "may not be an earlier release": [
    "skep/0.7.0",
    refused(/the skep client of ann@laptop has Skep 0\.7\.0.*upgrade it to .* first/),
  ],
});

table(
  "a request for a release",
  ([headers, body]: [Record<string, string>, unknown]) => checkReleaseClient(headers, body),
  {
    "may be a deploy with inputs": [[named, { ...deploy, Revision, Inputs: {} }], accepted],
    "may change only variables": [[named, { Revision, Inputs: { BasedOn: 1 } }], accepted],
    "may come from the console": [[named, {}], accepted],
    "may come from a named program": [[{ "user-agent": "curl/8" }, deploy], accepted],
    "may come from a program that names no client": [[{}, { Files: ["a.yaml"] }], accepted],
    "is left to the parser if it is no object": [[{}, 7], accepted],
    "may not have inputs without a revision": [
      [named, { Inputs: { BasedOn: 1 } }],
      refused(/the skep client of ann@laptop has Skep older than/),
    ],
    "may not be a client's deploy without inputs": [[{}, deploy], refused(/this skep client has/)],
  },
);
