import { createHash } from "node:crypto";
import type { BuildCall } from "../../gen/skep/buildkit/BuildCall.ts";
import type { Graph } from "../../gen/skep/buildkit/Graph.ts";
import type { NamedContext } from "../../model/images/build-request.ts";
import { messages } from "./messages.ts";

const imagePrefix = "docker-image://";

/**
 * Pure: what the value of a setting "context:NAME" stands for; undefined if Skep lacks that kind. `folder` is the
 * client's name for a folder.
 */
export function readContext(
  value: string,
  inputs: BuildCall["inputs"],
): (NamedContext & { folder?: string }) | undefined {
  if (value.startsWith("local:")) return { kind: "files", folder: value.slice("local:".length) };
  const source = value.startsWith("input:")
    ? sourceOf(inputs[value.slice("input:".length)])
    : value;
  if (!source.startsWith(imagePrefix)) return undefined;
  return { kind: "image", name: source.slice(imagePrefix.length) };
}

/**
 * Pure: the result of a build as a graph that only names the image. For Compose's `service:` and bake's `target:`,
 * the client gives this graph to the next build as an input.
 */
export function resultOf(imageId: string): Buffer {
  const image = messages.operation.encode({ source: { identifier: imagePrefix + imageId } });
  const digest = `sha256:${createHash("sha256").update(image).digest("hex")}`;
  const operations = [image, messages.operation.encode({ inputs: [{ digest }] })];
  const graph = { operations, facts: { [digest]: {} } };
  return messages.buildResult.encode({ result: { reference: { id: imageId, graph } } });
}

// The last operation only points to the result.
function sourceOf(graph: Graph | undefined): string {
  const [first, ...others] = graph?.operations ?? [];
  if (first === undefined || others.length !== 1) return "";
  return messages.operation.decode(first).source?.identifier ?? "";
}
