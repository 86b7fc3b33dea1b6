import type { NodeJson } from "../../../src/api/wire/node.ts";
import { previousVersion, skepVersion } from "../../../src/base/version.ts";
import { skewProblem, swarmSkewProblem } from "../../../src/cli/node/versions.ts";
import { partOf, table } from "../../support/tables.ts";

const node = (Hostname: string, suffix: string, State: "ready" | "down" = "ready") =>
  partOf<NodeJson>({
    Description: { Hostname, Engine: { EngineVersion: `28.2.2${suffix}` } },
    Status: { State },
  });
const previous = node("h1", `+skep.${previousVersion}`);

table(
  "an upgrade of a swarm",
  ([nodes, target = skepVersion]: [NodeJson[], string?]) =>
    swarmSkewProblem(nodes, target, ({ Description }) => `ssh://${Description.Hostname}`),
  {
    "may begin at the previous release": [[[previous]], undefined],
    "names each outdated node": [
      [[node("h3", ""), previous, node("h2", "+skep.0.7.0")]],
      /^node h2 has Skep 0\.7\.0.*\nnode h3 has Skep older than.*\nWith .* --package FILE ssh:..h3 ssh:..h2"/,
    ],
    "ignores a node that is down": [[[previous, node("h2", "+skep.0.7.0", "down")]], undefined],
    "may lead to the previous release": [[[node("h2", "+skep.0.7.0")], previousVersion], undefined],
  },
);

table("an upgrade of a host", ([from, to]: [string, string]) => skewProblem("ssh://h1", from, to), {
  "may begin at the previous release": [[previousVersion, skepVersion], undefined],
  "may lead to the previous release": [["0.3.0", previousVersion], undefined],
  "may not skip it": [["0.7.0", skepVersion], /^it has Skep 0\.7\.0.*\n.*FILE ssh:..h1"/],
});
