import { PassThrough } from "node:stream";
import { errorMessage, isClusterError } from "../../../base/errors.ts";
import type { DeployBuild } from "../../../model/images/build-request.ts";
import { detachedBody } from "../../http/body.ts";
import { filterList, labelsAllow, parseFilters } from "../../http/filters.ts";
import { badRequest, fromCluster, notManagerError } from "../../http/http-error.ts";
import { queryFlag, queryInteger } from "../../http/query.ts";
import { ok, type Reply, stream } from "../../http/reply.ts";
import type { RestContext, RestRequest, Route } from "../../http/request.ts";
import { untilFilterMs } from "../../http/until-filter.ts";
import { writeChunk } from "../../http/write-reply.ts";
import { jsonLine } from "../../streams.ts";
import { admitQuery } from "../../translate/fields/admit-query.ts";
import { readBuildRequest, readBuildSource } from "../../translate/images/build-request.ts";
import { withTag } from "../../translate/images/image-name.ts";
import type { BuildLineJson } from "../../wire/build.ts";

/** /build and the paths below it */
export const buildRoutes: readonly Route[] = [
  { method: "POST", pattern: "/build", handler: build },
  { method: "POST", pattern: "/build/prune", handler: prune },
];

// An error before the first output sets the HTTP status. A later one becomes the last line.
async function build(request: RestRequest, { backend }: RestContext): Promise<Reply> {
  const { signal } = request;
  const facts: Omit<NonNullable<BuildLineJson["aux"]>, "ID"> = {};
  const deploy = await readDeploy(request, backend, ({ key, architecture }) => {
    Object.assign(facts, { BuildKey: key, Architecture: architecture });
  });
  const settings = { ...readBuildRequest(request), ...(deploy && { deploy }) };
  const isQuiet = queryFlag(request.query, "q");
  // Each line stays a chunk of its own, which docker-py expects.
  const lines = new PassThrough({ objectMode: true });
  signal.addEventListener("abort", () => lines.destroy(), { once: true });
  // The client may disconnect before the builder reads the archive. The builder's first read then fails.
  const archive = detachedBody(request).on("error", () => {});
  const source = readBuildSource(request.headers, archive);
  let begin = (): void => {};
  const begun = new Promise<void>((resolve) => {
    begin = resolve;
  });
  const onOutput = async (text: string): Promise<void> => {
    begin();
    if (!isQuiet && text !== "") await writeChunk(lines, jsonLine({ stream: text }));
  };
  // Clients show no header of a build.
  const cacheFrom = request.query.get("cachefrom") ?? "";
  for (const text of isQuiet ? [] : admitQuery("POST /build", [["cachefrom", cacheFrom]])) {
    lines.write(jsonLine({ stream: `WARNING: ${text}\n` }));
  }
  const built = backend.node.builder
    .build(settings, source, { onOutput, signal })
    .finally(() => archive.destroy());
  await Promise.race([begun, built]);
  void built
    .then((id): BuildLineJson[] => {
      if (deploy) return [{ aux: { ID: id, ...facts } }];
      return isQuiet ? [{ stream: `${id}\n` }] : successLines(id, settings.tags);
    }, errorLines)
    .then(async (last) => {
      for (const line of last) await writeChunk(lines, jsonLine(line));
      lines.end();
    });
  return stream("application/json", lines);
}

async function readDeploy(
  { query }: RestRequest,
  { cluster, node }: RestContext["backend"],
  onResult: DeployBuild["onResult"],
): Promise<DeployBuild | undefined> {
  const [stack, isDryRun] = [query.get("stack"), queryFlag(query, "dryRun")];
  if (!stack && isDryRun) throw badRequest("dryRun needs the parameter stack");
  if (!stack) return undefined;
  const refusal = notManagerError(node.swarmState());
  if (refusal !== undefined) throw refusal;
  const { images: known } = await cluster.listBuiltImages({ stack }).catch((error: unknown) => {
    // The leader's version has no releases.
    if (isClusterError(error, "UNIMPLEMENTED")) return { images: [] };
    throw fromCluster(error);
  });
  return { known, isDryRun, onResult };
}

function successLines(id: string, tags: readonly string[]): BuildLineJson[] {
  return [
    { aux: { ID: id } },
    { stream: `Successfully built ${id.replace("sha256:", "").slice(0, 12)}\n` },
    ...tags.map((tag) => ({ stream: `Successfully tagged ${withTag(tag)}\n` })),
  ];
}

function errorLines(error: unknown): BuildLineJson[] {
  const message = errorMessage(error);
  const exitCode = isClusterError(error) ? error.details["exitCode"] : undefined;
  const code = exitCode === undefined ? {} : { code: Number(exitCode) };
  return [{ errorDetail: { ...code, message }, error: message }];
}

// Nothing in the cache has labels.
async function prune({ query }: RestRequest, { backend, clock }: RestContext): Promise<Reply> {
  const filters = parseFilters(query, ["until", "unused-for", "label", "label!"]);
  const until = [...filterList(filters, "until"), ...filterList(filters, "unused-for")];
  const beforeMs = untilFilterMs(new Map([["until", until]]), clock.now());
  const sizeNames = ["keep-storage", "reserved-space", "max-used-space"];
  const keptBytes = Math.max(...sizeNames.map((name) => queryInteger(query, name, 0)));
  const { builder } = backend.node;
  const bytes = labelsAllow(filters, {}) ? await builder.prune({ beforeMs, keptBytes }) : 0;
  return ok({ CachesDeleted: null, SpaceReclaimed: bytes });
}
