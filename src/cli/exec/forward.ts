import { once } from "node:events";
import { type AddressInfo, createServer, type Server, type Socket } from "node:net";
import type { Command } from "commander";
import { errnoCode, errorMessage } from "../../base/errors.ts";
import { invalid } from "../../project/values/values.ts";
import { formatUserError, type OpenSession, type Session } from "../session.ts";
import { relayRun } from "./relay-run.ts";
import { taskIdOf } from "./service-exec.ts";

/** Connection limit per port. The leader relays at most 256 connections and commands in total. */
const connectionsMax = 64;

interface Ports {
  /** 0 selects a free port. */
  readonly local: number;
  readonly remote: number;
}

/** Adds `skep service forward`. */
export function addServiceForward(service: Command, open: OpenSession): void {
  service
    .command("forward")
    .description("Reach TCP ports of a task on 127.0.0.1 of this machine, without publishing them")
    .argument("<service>", "the service, a slot such as db.2, or a task's ID")
    .argument("<port...>", "PORT, LOCAL:PORT, or :PORT for any free local port")
    .action((name: string, ports: string[]) => forward(open(), name, ports.map(parsePorts)));
}

/** Parses PORT, LOCAL:PORT or :PORT. Throws INVALID_ARGUMENT. */
export function parsePorts(text: string): Ports {
  const [, local, remote] = /^(?:(\d{0,5}):)?([1-9]\d{0,4})(?:\/tcp)?$/.exec(text) ?? [];
  const ports = { local: Number(local ?? remote), remote: Number(remote) };
  // Text that does not match yields NaN, which fails these comparisons.
  if (ports.local <= 65_535 && ports.remote <= 65_535) return ports;
  throw invalid("<port>", text, "a TCP port such as 5432, or LOCAL:PORT such as 15432:5432");
}

async function forward(session: Session, name: string, all: readonly Ports[]): Promise<void> {
  const { client, interrupted } = session;
  // Resolve the task per connection, so that forwarding survives a deploy.
  const prepare = async (port: number) => {
    const taskId = await taskIdOf(session, name);
    return (await client.tasks.forward(taskId, { port })).Id;
  };
  const servers: Server[] = [];
  const sockets = new Set<Socket>();
  try {
    for (const ports of all) {
      await prepare(ports.remote); // Fail early on a missing right or task.
      const server = createServer({ allowHalfOpen: true, noDelay: true }, (socket) => {
        sockets.add(socket.on("close", () => sockets.delete(socket)));
        void serve(session, socket, prepare(ports.remote));
      });
      server.maxConnections = connectionsMax;
      server.on("drop", () => session.warn(`at most ${connectionsMax} connections are forwarded`));
      servers.push(server);
      const port = await listen(server, ports);
      session.print(
        `Forwarding 127.0.0.1:${port} to port ${ports.remote} of ${name}, until Ctrl-C`,
      );
    }
    if (!interrupted.aborted) await once(interrupted, "abort");
  } finally {
    for (const server of servers) server.close();
    for (const socket of sockets) socket.destroy();
  }
}

async function serve(session: Session, socket: Socket, run: Promise<string>): Promise<void> {
  const closed = new AbortController();
  const { signal } = closed;
  socket.on("error", () => {}).on("close", () => closed.abort());
  try {
    for await (const data of relayRun(session.client, await run, socket, signal)) {
      if (!socket.write(data)) await once(socket, "drain", { signal });
    }
    socket.resume().end();
  } catch (error) {
    if (socket.destroyed) return;
    session.warn(`a connection has failed: ${formatUserError(error)}`);
    socket.resetAndDestroy();
  }
}

async function listen(server: Server, { local, remote }: Ports): Promise<number> {
  try {
    await once(server.listen(local, "127.0.0.1"), "listening");
    return (server.address() as AddressInfo).port;
  } catch (cause) {
    const why = errnoCode(cause) === "EADDRINUSE" ? "it is in use" : errorMessage(cause);
    const message = `cannot listen on port ${local} of this machine: ${why}; choose another as LOCAL:${remote}, or any free one as :${remote}`;
    throw new Error(message, { cause });
  }
}
