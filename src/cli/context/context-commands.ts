import type { Command } from "commander";
import {
  contextOf,
  contextsPath,
  defaultContext,
  defaultHost,
  readContexts,
  withContext,
  withCurrentContext,
  withoutContext,
  writeContexts,
} from "../../client/connection/contexts.ts";
import type { Endpoint } from "../../client/connection/endpoint.ts";
import { hostsToTry } from "../../client/connection/known-cluster.ts";
import { invalid } from "../../project/values/values.ts";
import { parseDockerEndpoint } from "../input/docker-endpoint.ts";
import { addInspect } from "../output/inspect.ts";
import { forEachName, type OpenSession, printList } from "../session.ts";
import { formatHelp } from "../text/list.ts";

interface CreateOptions {
  host?: string;
  docker?: string;
  description?: string;
}

const columns = [
  ["NAME", "Name"],
  ["DESCRIPTION", "Description"],
  ["ENDPOINT", "DockerEndpoint"],
  ["CURRENT", "Current", "flag"],
] as const;

/** Adds `skep context …` */
export function addContextCommands(program: Command, open: OpenSession): void {
  const context = program
    .command("context")
    .description("Manage contexts, which are named connections to daemons");
  const path = contextsPath(process.env);
  context
    .command("create")
    .description("Create a context")
    .argument("<name>")
    .option(
      "--host <socket>",
      "address of the daemon: unix:///path, tcp://ip:port or ssh://user@host (default: this machine's)",
    )
    .option(
      "--docker <endpoint>",
      "the same in docker's notation, also with TLS: host=ADDRESS[,ca=FILE,cert=FILE,key=FILE]",
    )
    .option("--description <text>", "description of the context")
    .action(async (name: string, options: CreateOptions) => {
      if (options.host !== undefined && options.docker !== undefined) {
        throw invalid("--docker", options.docker, "omitted when --host is given");
      }
      const endpoint: Endpoint =
        options.docker === undefined
          ? { host: options.host ?? defaultHost() }
          : parseDockerEndpoint(options.docker);
      if (endpoint.tls !== undefined) {
        const { readTlsSettings } = await import("../../client/connection/tls-transport.ts");
        readTlsSettings(endpoint.tls); // throws if the files cannot be used
      }
      const description = options.description ?? "";
      await writeContexts(
        path,
        withContext(readContexts(path), name, { ...endpoint, description }),
      );
      open().print(name);
    });
  context
    .command("ls")
    .alias("list")
    .description("List contexts and mark the current one with *")
    .option("--format <format>", formatHelp)
    .option("-q, --quiet", "print only names")
    .action(async (options: { format?: string; quiet?: boolean }) => {
      const { current, known } = readContexts(path);
      const all = {
        [defaultContext]: { host: defaultHost(), description: "this machine's daemon" },
        ...known,
      };
      const isTable = (options.format ?? "table").startsWith("table");
      const rows = Object.entries(all).map(([name, entry]) => {
        const isCurrent = name === current;
        const shown = isTable && isCurrent && options.quiet !== true ? `${name} *` : name;
        const hasSeveralHosts = entry.host.includes(",");
        const endpoint = hasSeveralHosts ? entry.host : (hostsToTry(entry)[0] ?? "");
        return [shown, entry.description, endpoint, String(isCurrent)];
      });
      printList(open(), columns, rows, options);
    });
  context
    .command("use")
    .description("Set the current context")
    .argument("<context>")
    .action(async (name: string) => {
      await writeContexts(path, withCurrentContext(readContexts(path), name));
      open().print(name);
    });
  context
    .command("show")
    .description("Show the name of the current context")
    .action(() => open().print(readContexts(path).current));
  addInspect(context, open, {
    description: "Show details of contexts",
    argument: "<context...>",
    get: async (_session, name) => {
      const { host, description, tls, cluster } = contextOf(readContexts(path), name) ?? {
        host: defaultHost(),
        description: "",
      };
      return {
        Name: name,
        Metadata: { Description: description },
        ...(cluster && {
          Cluster: {
            ID: cluster.id,
            Managers: cluster.managers.map(({ nodeId, hosts }) => ({
              NodeID: nodeId,
              Hosts: hosts,
            })),
          },
        }),
        Endpoints: {
          docker: {
            Host: host,
            ...(tls && {
              SkipTLSVerify: !tls.verify,
              TLSFiles: { CA: tls.ca, Cert: tls.cert, Key: tls.key },
            }),
          },
        },
      };
    },
  });
  context
    .command("rm")
    .alias("remove")
    .description("Remove contexts")
    .argument("<context...>")
    .option("-f, --force", "remove the current context too")
    .action(async (names: string[], options: { force?: boolean }) => {
      await forEachName(open(), names, async (name) => {
        const rest = withoutContext(readContexts(path), name, options.force ?? false);
        await writeContexts(path, rest);
        return name;
      });
    });
}
