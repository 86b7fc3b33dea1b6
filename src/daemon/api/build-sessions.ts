import { Duplex, PassThrough } from "node:stream";
import { pipeline } from "node:stream/promises";
import { goArchitecture } from "../../base/architectures.ts";
import { type Clock, sleep } from "../../base/clock.ts";
import { chooseBuildNode } from "../../model/build-nodes.ts";
import type { Builder } from "../../model/images/build-request.ts";
import { parsePlatformText } from "../../model/images/image-platform.ts";
import { architectureOf } from "../../platform/images/manager/image-inventory.ts";
import { isTrustedNode } from "../../platform/images/manager/tag-rights.ts";
import type { BuildSessions } from "../../rest/backend/build-sessions.ts";
import { serveBuildSession } from "../../rest/build-session/serve-session.ts";
import { queryFlag } from "../../rest/http/query.ts";
import { readSessionRequest } from "../../rest/translate/images/build-request.ts";
import type { ClusterMembership } from "../cluster/cluster-membership.ts";

/** Interval and timeout for polling until the leader knows a newly built tag. */
const tagPollMs = 50;
const tagWaitMs = 5000;

interface Deps {
  readonly swarm: Pick<ClusterMembership, "member" | "state">;
  readonly hostname: string;
  readonly clock: Clock;
}

/** Runs builds of the `skep` CLI on this node, or relays their connection to a node with the builder label. */
export function buildSessions(builder: Builder, deps: Deps): BuildSessions {
  const { swarm, hostname, clock } = deps;
  return {
    async prepare(request, query, signal) {
      const manager = queryFlag(query, "local") ? undefined : swarm.member()?.manager();
      const { architecture } = parsePlatformText(request.platform, goArchitecture(process.arch));
      const node = chooseBuildNode([...(manager?.store.view().all("node") ?? [])], {
        ownId: swarm.state().nodeId,
        affinity: query.get("stack") ?? request.limitedTo ?? "",
        fits: (candidate) => architectureOf(candidate) === architecture,
        // Only cross-platform builds of a deploy may fall back to an unlabelled node, since `skep build` should leave
        // the image here. The node must be trusted, because it sees build secrets and registry logins.
        isAllowedAsFallback: (candidate) =>
          request.deploy !== undefined && request.platform !== "" && isTrustedNode(candidate),
      });
      // No other node was chosen, so build here.
      if (manager?.platform === undefined || node === undefined) {
        const build = { request, isQuiet: queryFlag(query, "q") };
        return (socket) => serveBuildSession(build, socket, { builder, clock, signal });
      }
      // `limitedTo` is the stack of a deploy-only user. `known` lists previously built images.
      const { user = "", limitedTo = "", deploy } = request;
      const known = [...(deploy?.known ?? [])];
      const foreignBuilds = [...(request.foreignBuilds ?? [])];
      const build = {
        nodeId: node.id,
        query: String(query),
        user,
        limitedTo,
        known,
        foreignBuilds,
      };
      const stdin = new PassThrough();
      const remote = await manager.platform.exec({ build, stdin, signal });
      return async (socket) => {
        socket.once("end", remote.close).pipe(stdin);
        remote.stderr.resume();
        // Keep draining the socket: a client that is blocked on a write does not read, and would never notice the end.
        void remote.wait().then(() => socket.unpipe(stdin).resume());
        await pipeline(remote.stdout, socket).catch(() => {});
        remote.close();
      };
    },
    async serveForwarded(
      { query: text, user, limitedTo, known, foreignBuilds },
      { input, output, signal },
    ) {
      const query = new URLSearchParams(text);
      const stack = query.get("stack") ?? "";
      const deploy = { stack, known, isDryRun: queryFlag(query, "dryRun"), onResult() {} };
      const request = {
        ...readSessionRequest({ query }),
        ...(stack && { deploy }),
        ...(limitedTo && { limitedTo, foreignBuilds }),
        user,
        isSent: true, // forwarded by a manager
      };
      const build: Builder["build"] = async (...args) => {
        const id = await builder.build(...args);
        if (!request.deploy) await waitUntilLeaderKnowsTag(request.tags.at(-1), id, deps);
        return id;
      };
      // The first line says which node has the image afterwards.
      const greeting = `Building on node ${hostname}\n`;
      await serveBuildSession(
        { request, isQuiet: queryFlag(query, "q"), greeting },
        connectionOf(input, output),
        { builder: { build }, clock, signal },
      );
    },
  };
}

// Joins two streams into a duplex that never ends them. The relay does so itself, after flushing all writes.
function connectionOf(input: NodeJS.ReadableStream, output: NodeJS.WritableStream): Duplex {
  const connection = new Duplex({
    read: () => input.resume(),
    write: (chunk, _, done) => (output.writable ? output.write(chunk, () => done()) : done()),
  });
  input.on("data", (chunk) => connection.push(chunk) || input.pause());
  input.on("end", () => connection.destroy()).on("close", () => connection.destroy());
  return connection;
}

// The user's next command may give the tag to a service, which would otherwise get the previous image.
async function waitUntilLeaderKnowsTag(
  reference: string | undefined,
  id: string,
  { swarm, clock }: Deps,
) {
  const catalog = swarm.member()?.worker()?.platform?.sharing.catalog;
  const endMs = clock.monotonic() + tagWaitMs;
  while (reference !== undefined && clock.monotonic() < endMs) {
    const known = await catalog?.resolveTag({ reference }).catch(() => undefined);
    if (known === undefined || known.digest === id) return;
    await sleep(clock, tagPollMs);
  }
}
