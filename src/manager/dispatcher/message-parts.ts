import type { AssignmentChange } from "../../gen/skep/AssignmentChange.ts";
import type { AssignmentsMessage } from "../../gen/skep/AssignmentsMessage.ts";
import type { Task } from "../../gen/skep/Task.ts";

/** Maximum size of a part, so that neither side spends long on one message. */
const partBytesMax = 4 * 1024 * 1024;
/**
 * Upper bound for the size of an endpoint without its names. There may be very many endpoints, so they are not
 * measured.
 */
const endpointBytes = 512;
/** Upper bound for the size of a removal, which contains two ids. */
const removalBytes = 128;
/** Allowance for the protobuf tag and length prefix of a string, bytes or message field. */
const fieldHeaderBytes = 4;
const varintBytesMax = 10;

/**
 * Splits a message that is too large. The parts of message 7 are numbered "7.1", "7.2" and so on, and the last one "7".
 * Nodes acknowledge only the last part, because only its number is an integer.
 */
export function splitAssignmentsMessage(message: AssignmentsMessage): AssignmentsMessage[] {
  let bytes = 0;
  for (const change of message.changes) bytes += bytesOf(change);
  if (bytes <= partBytesMax) return [message];
  const groups = groupBySize(message.changes);
  return groups.map((changes, index): AssignmentsMessage => {
    const isLast = index === groups.length - 1;
    const partSequence = (part: number): string => `${message.resultsIn}.${part + 1}`;
    return {
      type: index === 0 ? message.type : "INCREMENTAL",
      appliesTo: index === 0 ? message.appliesTo : partSequence(index - 1),
      resultsIn: isLast ? message.resultsIn : partSequence(index),
      changes,
      more: !isLast,
    };
  });
}

function groupBySize(changes: readonly AssignmentChange[]): AssignmentChange[][] {
  const groups: AssignmentChange[][] = [];
  let bytes = Number.POSITIVE_INFINITY; // Makes the first change start a group.
  for (const change of changes) {
    const changeBytes = bytesOf(change);
    if (bytes + changeBytes > partBytesMax) {
      groups.push([]);
      bytes = 0;
    }
    groups.at(-1)?.push(change);
    bytes += changeBytes;
  }
  return groups;
}

function bytesOf({ assignment, action }: AssignmentChange): number {
  if (assignment === null || assignment.item === undefined) return 0;
  // A removal contains only the item's id.
  if (action === "ASSIGNMENT_REMOVE") return removalBytes;
  if (assignment.task) return taskBytes(assignment.task);
  if (!assignment.endpoint) return roughBytes(assignment[assignment.item]);
  const { hostname, routed } = assignment.endpoint;
  // A character takes at most 3 bytes in UTF-8, and so does a port as a varint.
  let bytes = endpointBytes + 3 * (hostname.length + (routed?.ports.length ?? 0));
  for (const alias of assignment.endpoint.aliases) bytes += fieldHeaderBytes + 3 * alias.length;
  return bytes;
}

/** The sizes of specs, which the tasks of a service share. */
const specBytes = new WeakMap<object, number>();

function taskBytes({ spec, ...rest }: Task): number {
  if (spec === null) return roughBytes(rest);
  const bytes = specBytes.get(spec) ?? roughBytes(spec);
  specBytes.set(spec, bytes);
  return bytes + roughBytes(rest);
}

/** Estimates the encoded size of a value; the real size is not larger. */
function roughBytes(value: unknown): number {
  if (typeof value === "string") return fieldHeaderBytes + Buffer.byteLength(value);
  if (value instanceof Uint8Array) return fieldHeaderBytes + value.length;
  if (typeof value !== "object" || value === null) return varintBytesMax;
  let sum = fieldHeaderBytes;
  if (Array.isArray(value)) for (const element of value) sum += roughBytes(element);
  else for (const name in value) sum += name.length + roughBytes(Reflect.get(value, name));
  return sum;
}
