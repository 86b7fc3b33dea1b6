import {
  type Candidate,
  chooseSources,
} from "../../../../../src/platform/images/manager/choose-sources.ts";
import { table } from "../../../../support/tables.ts";

type Nodes = Record<string, Partial<Candidate>>;
const choose = (hasFailed: boolean) => (nodes: Nodes) =>
  chooseSources(
    Object.entries(nodes).map(([nodeId, given]) => ({
      nodeId,
      depth: 0,
      readers: 0,
      isOrigin: false,
      isManager: false,
      ...given,
    })),
    hasFailed,
  )
    .map(({ nodeId }) => nodeId)
    .join();

table("the sources of an image", choose(false), {
  "are three idle holders, by id": [{ d: {}, b: {}, c: {}, a: {} }, "a,b,c"],
  "have the fewest readers": [{ a: { readers: 1 }, b: {} }, "b"],
  "have the shortest chain": [{ a: { depth: 1 }, b: {} }, "b"],
  "spare the node that has made it": [{ a: { isOrigin: true }, b: {} }, "b"],
  "do not extend the longest chain": [{ a: { depth: 8 } }, ""],
});

table("the source of an image after a failure", choose(true), {
  "is a manager": [{ a: {}, b: { isManager: true, depth: 1 } }, "b"],
  "or else has the whole image": [{ a: { depth: 1 }, b: { readers: 2 } }, "b"],
});
