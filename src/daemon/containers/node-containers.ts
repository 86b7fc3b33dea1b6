import { defined } from "../../base/defined.ts";
import { ClusterError } from "../../base/errors.ts";
import type { LocalContainers } from "../../rest/backend/containers.ts";
import type { ContainerFiles } from "../../worker/containers/container-files.ts";
import type { Copies } from "../../worker/volumes/copies/copies.ts";
import { whileUnsealed } from "../../worker/volumes/copies/while-unsealed.ts";
import { statsData } from "./container-stats.ts";
import { topTable } from "./container-top.ts";
import { type StandaloneAdapterDeps, standaloneAdapter } from "./standalone-adapter.ts";
import { type TaskAdapterDeps, taskAdapter } from "./task-adapter.ts";

type Deps = StandaloneAdapterDeps &
  TaskAdapterDeps & { readonly copies: Copies; readonly files: ContainerFiles };

/**
 * The API's access to all containers of this node. Operations that are the same for standalone and task containers are
 * implemented here, and the rest go to an adapter for each kind.
 */
export function nodeContainers(deps: Deps): LocalContainers {
  const { runtime, copies, files, events } = deps;
  const standalone = standaloneAdapter(deps);
  const tasks = taskAdapter(deps);
  const adapterOf = (id: string) => (deps.standalone.find(id) ? standalone : tasks);
  const resize: LocalContainers["resize"] = async (...args) => runtime.resize(...args);

  return {
    list: async () => [...(await standalone.list()), ...(await tasks.list())],
    create: standalone.create,
    start: (id) => adapterOf(id).start(id),
    stop: (id, options) => adapterOf(id).stop(id, options),
    restart: (id, options) => adapterOf(id).restart(id, options),
    kill: (id, signal) => adapterOf(id).kill(id, signal),
    remove: (id, options) => adapterOf(id).remove(id, options),
    wait: (id, condition, signal) => adapterOf(id).wait(id, condition, signal),
    pause: (id) => adapterOf(id).pause(id),
    unpause: (id) => adapterOf(id).unpause(id),
    rename: (id, name) => adapterOf(id).rename(id, name),
    update: (id, options) => adapterOf(id).update(id, options),
    connect: (id, endpoint) => adapterOf(id).connect(id, endpoint),
    disconnect: (id, network, force) => adapterOf(id).disconnect(id, network, force),

    resize,
    top: async (id, psArgs) => topTable(await runtime.usage.top(id), psArgs),
    stats: async (id) => statsData(await runtime.usage.stats(id)),
    emit: (id, action, attributes) => events.emit("container", action, id, attributes),

    changes: (id) => files.changes(id),
    writtenBytes: (id) => files.writtenBytes(id),
    statPath: (id, path, signal) => files.stat(id, path, signal),
    readArchive: (id, path, signal) => files.read(id, path, signal),
    exportFiles: (id, signal) => files.export(id, signal),

    async writeArchive(id, path, archive, options, signal) {
      // Symlinks can lead from any path into any volume, so abort the write if any writable volume gets sealed (closed
      // for writes).
      const writableVolumes = runtime
        .spec(id)
        .mounts.flatMap((mount) => (mount.readOnly ? [] : (mount.volume ?? [])));
      const sealed = new AbortController();
      await whileUnsealed(copies, writableVolumes, {
        write: () =>
          files.write(id, path, archive, options, AbortSignal.any([signal, sealed.signal])),
        interrupt: () => {
          archive.destroy();
          sealed.abort();
        },
      });
    },

    async attach(id, options) {
      const { stdout, stderr, wait } = await adapterOf(id).attach(id, options);
      return {
        pid: 0,
        stdout,
        stderr,
        wait,
        resize: (height, width) => resize(id, height, width),
        close() {
          stdout.destroy();
          stderr.destroy();
        },
      };
    },

    logs(id, { tail, sinceMs, untilMs, pattern, context, ...options }) {
      if (runtime.spec(id).log?.driver === "none") {
        throw new ClusterError(
          "UNIMPLEMENTED",
          "configured logging driver does not support reading",
        );
      }
      return runtime.logLines(id, {
        ...options,
        ...(pattern && {
          search: runtime.containerLogs.searches.open(pattern, options.signal, context),
        }),
        ...(tail < 0 ? {} : { tail }),
        ...defined({ sinceMs, untilMs }),
      });
    },

    async exec(id, { args, env, workingDir: cwd, user, tty, privileged, consoleSize, stdin }) {
      const spec = { args, env, cwd, user, tty, openStdin: stdin !== undefined, privileged };
      const session = await runtime.exec(id, { ...spec, ...defined({ consoleSize }) });
      if (stdin === undefined) session.stdin.end();
      else stdin.pipe(session.stdin);
      return {
        pid: await session.pid(),
        stdout: session.stdout,
        stderr: session.stderr,
        wait: () => session.wait(),
        async resize(height, width) {
          session.resize(height, width);
        },
        close: () => void session.kill("SIGKILL").catch(() => {}),
      };
    },
  };
}
