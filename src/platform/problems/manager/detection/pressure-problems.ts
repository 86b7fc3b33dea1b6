import { isPressureKind } from "../../../../api/syntax/node-pressure.ts";
import type { Node } from "../../../../gen/skep/Node.ts";
import type { Problem } from "../../../../gen/skep/Problem.ts";
import { strainsOf } from "../../../../model/pressure.ts";
import { hostnameOf } from "../../../../model/volumes/copies.ts";
import { volumeSubject } from "../../../../model/volumes/owner.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { problemOf } from "./problem.ts";

/** Reports a host that is overloaded, or whose disk is nearly full or filling up. */
export function pressureProblems(view: StoreView, node: Node): Problem[] {
  const name = hostnameOf(node);
  const hostWarnings = strainsOf(node);
  return hostWarnings.flatMap(({ kind, message, volume, stack: stackFromLabel }) => {
    if (!isPressureKind(kind)) return [];
    const record = view.get("volume", volume);
    const stack = record ? volumeSubject(record).stack : stackFromLabel;
    const cause = volume
      ? `volume ${volume} grows most`
      : '"skep system df --verbose" shows what takes the space';
    const text =
      kind === "node-load"
        ? `node ${name} is overloaded: ${message}; "skep top nodes" shows how much of that is its tasks`
        : `on node ${name}, ${message}; ${cause}`;
    return problemOf({ object: "node", objectId: node.id, name, stack }, kind, text);
  });
}
