import { PassThrough } from "node:stream";
import { buildSessionPath } from "../../../api/wire/build-session.ts";
import type { BuildRequest, DeployBuild } from "../../../model/images/build-request.ts";
import { withRunningKeys } from "../../access/stack/build-keys.ts";
import { buildToLines, errorLines } from "../../build-session/build-lines.ts";
import { detachedBody } from "../../http/body.ts";
import { filterList, labelsAllow, parseFilters } from "../../http/filters.ts";
import { badRequest, clusterCall, HttpError, notManagerError } from "../../http/http-error.ts";
import { queryFlag, queryInteger } from "../../http/query.ts";
import { ok, type Reply, stream } from "../../http/reply.ts";
import type { RestContext, RestRequest, Route } from "../../http/request.ts";
import { untilFilterMs } from "../../http/until-filter.ts";
import { writeChunk } from "../../http/write-reply.ts";
import { jsonLine } from "../../streams.ts";
import { noFilters } from "../../translate/cluster/list-filters.ts";
import { admitQuery } from "../../translate/fields/admit-query.ts";
import {
  readBuildRequest,
  readBuildSource,
  readSessionRequest,
} from "../../translate/images/build-request.ts";
import { runTracedBuild } from "./build-trace.ts";
import { asksForHttp2, http2UpgradeReply } from "./buildkit.ts";

/** /build and the paths below it */
export const buildRoutes: readonly Route[] = [
  { method: "POST", pattern: "/build", handler: build },
  { method: "POST", pattern: buildSessionPath, handler: session },
  { method: "POST", pattern: "/build/prune", handler: prune },
];

// An error before the first output sets the HTTP status. A later one becomes the last line.
async function build(request: RestRequest, context: RestContext): Promise<Reply> {
  const { signal, query } = request;
  const { node } = context.backend;
  const settings = { ...readBuildRequest(request), ...(await readCaller(request, context)) };
  const isQuiet = queryFlag(query, "q");
  // Version 2 is BuildKit, whose progress is sent as trace messages.
  const isTraced = query.get("version") === "2";
  if (!isTraced && query.get("remote")) throw badRequest("remote=client-session needs version=2");
  // Each line stays a chunk of its own, which docker-py expects.
  const lines = new PassThrough({ objectMode: true });
  signal.addEventListener("abort", () => lines.destroy(), { once: true });
  // The client may disconnect before the builder reads the archive. The builder's first read then fails.
  const archive = detachedBody(request).on("error", () => {});
  const sent = readBuildSource(request.headers, archive);
  const { promise: firstOutput, resolve: signalFirstOutput } = Promise.withResolvers<void>();
  const send = async (line: object | undefined): Promise<void> => {
    signalFirstOutput();
    if (line !== undefined) await writeChunk(lines, jsonLine(line));
  };
  const onOutput = (text: string) => send(isQuiet || text === "" ? undefined : { stream: text });
  // Clients do not display the warning header for builds, so warnings go into the output.
  const cacheFrom = query.get("cachefrom") ?? "";
  for (const text of isQuiet ? [] : admitQuery("POST /build", [["cachefrom", cacheFrom]])) {
    lines.write(jsonLine({ stream: `WARNING: ${text}\n` }));
  }
  const built: Promise<object[]> = (
    isTraced
      ? runTracedBuild(node, request, { settings, sent }, send)
      : buildToLines(node.builder, { request: settings, isQuiet }, sent, { onOutput, signal })
  ).finally(() => archive.destroy());
  await Promise.race([firstOutput, built]);
  void built.catch(errorLines).then(async (last) => {
    for (const line of last) await send(line);
    lines.end();
  });
  return stream("application/json", lines);
}

async function session(request: RestRequest, context: RestContext): Promise<Reply> {
  // A proxy may have dropped the upgrade headers. Status 426 tells the client to fall back to sending an archive.
  if (!asksForHttp2(request)) throw new HttpError(426, `${request.path} needs an upgrade to h2c`);
  const settings = { ...readSessionRequest(request), ...(await readCaller(request, context)) };
  const { buildSessions } = context.backend.node;
  return http2UpgradeReply(
    request,
    await buildSessions.prepare(settings, request.query, request.signal),
  );
}

async function readCaller(
  request: RestRequest,
  { backend, identity }: RestContext,
): Promise<Pick<BuildRequest, "user" | "deploy">> {
  const deploy = await readDeploy(request, backend);
  return { user: identity?.User ?? "", ...(deploy && { deploy }) };
}

/** For a build that is part of a deploy: its stack, and the previously built images (`known`) that it may reuse. */
async function readDeploy(
  { query }: RestRequest,
  { cluster, node }: RestContext["backend"],
): Promise<DeployBuild | undefined> {
  const [stack, isDryRun] = [query.get("stack"), queryFlag(query, "dryRun")];
  if (!stack && isDryRun) throw badRequest("dryRun needs the parameter stack");
  if (!stack) return undefined;
  const refusal = notManagerError(node.swarmState());
  if (refusal !== undefined) throw refusal;
  const { images: known } = await clusterCall(cluster.listBuiltImages({ stack }));
  const deploy = { stack, known, isDryRun, onResult() {} };
  // With `ofDeployers`, a dry run also accepts images that non-admin users have built, if they are running already.
  if (!isDryRun || !queryFlag(query, "ofDeployers")) return deploy;
  const { services } = await cluster.listServices({ filters: noFilters });
  const specs = services.flatMap(({ spec }) => spec ?? []);
  return { ...deploy, known: withRunningKeys(stack, known, specs) };
}

// Cache entries have no labels, so label filters match either everything or nothing.
async function prune({ query }: RestRequest, { backend, clock }: RestContext): Promise<Reply> {
  const filters = parseFilters(query, ["until", "unused-for", "label", "label!"]);
  const until = [...filterList(filters, "until"), ...filterList(filters, "unused-for")];
  const beforeMs = untilFilterMs(new Map([["until", until]]), clock.now());
  const sizeNames = ["keep-storage", "reserved-space", "max-used-space"];
  const targetBytes = Math.max(...sizeNames.map((name) => queryInteger(query, name, 0)));
  const { builder } = backend.node;
  const bytes = labelsAllow(filters, {}) ? await builder.prune({ beforeMs, targetBytes }) : 0;
  return ok({ CachesDeleted: null, SpaceReclaimed: bytes });
}
