import { previousVersion, skepVersion } from "../../../src/base/version.ts";
import {
  outdatedText,
  outdatedVersionOf,
  unstatedVersion,
} from "../../../src/base/version-skew.ts";
import { table } from "../../support/tables.ts";

table("the outdated version of a node", outdatedVersionOf, {
  "is none for this version": [`28.2.2+skep.${skepVersion}`, undefined],
  "is none for the previous release": [`28.2.2+skep.${previousVersion}`, undefined],
  "is none for a later release, compared as numbers": ["28.2.2+skep.0.100.0", undefined],
  "is none before the node has described itself": [undefined, undefined],
  "is that of an earlier release": ["28.2.2+skep.0.7.0", "0.7.0"],
  "is unstated for the first release": ["28.2.2", unstatedVersion],
});

table("a refusal", (version: string) => outdatedText("node h2", version), {
  "names the node, its version and the way": [
    "0.7.0",
    `node h2 has Skep 0.7.0, which cannot run beside ${skepVersion}; upgrade it to ${previousVersion} first`,
  ],
  "invents no version": [unstatedVersion, /^node h2 has Skep older than \d/],
});
