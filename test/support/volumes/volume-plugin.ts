import { once } from "node:events";
import { existsSync, mkdirSync, readdirSync, rmSync } from "node:fs";
import { createServer, type RequestListener, type Server } from "node:http";
import { dirname, join } from "node:path";
import { json } from "node:stream/consumers";

interface PluginRequest {
  readonly Name?: string;
  readonly ID?: string;
  readonly Opts?: Readonly<Record<string, string>>;
}

/** A volume plugin whose volumes are folders. Several plugins with the same folder act like a remote storage. */
export class FolderPlugin {
  /** The ids of the mounts that have not been ended. */
  readonly mounts: string[] = [];
  readonly #folder: string;
  readonly #server: Server;

  /** Answers one call. A test can serve it on a port, too. */
  readonly handle: RequestListener = (request, response) => {
    json(request).then(
      (body) => response.end(JSON.stringify(this.#answer(request.url, body as PluginRequest))),
      () => response.destroy(),
    );
  };

  constructor(folder: string) {
    this.#folder = folder;
    mkdirSync(folder, { recursive: true });
    this.#server = createServer(this.handle);
  }

  async listen(socket: string): Promise<void> {
    mkdirSync(dirname(socket), { recursive: true });
    await once(this.#server.listen(socket), "listening");
  }

  async close(): Promise<void> {
    await once(this.#server.close(), "close");
  }

  #answer(url: string | undefined, { Name = "", ID = "", Opts = {} }: PluginRequest): object {
    const path = join(this.#folder, Name);
    const method = url?.split(".")[1];
    if (method !== "Create" && !existsSync(path)) return { Err: "no such volume" };
    switch (method) {
      case "Activate":
        return { Implements: ["VolumeDriver"] };
      case "Capabilities":
        return { Capabilities: { Scope: "global" } };
      case "List":
        return { Volumes: readdirSync(path).map((name) => ({ Name: name })) };
      case "Get":
        return { Volume: { Name } };
      case "Create":
        if (Opts["size"] === undefined) return { Err: "the option size is missing" };
        if (existsSync(path)) return { Err: "the volume exists" };
        mkdirSync(path);
        return {};
      case "Mount":
        this.mounts.push(ID);
        return { Mountpoint: path, Err: "" };
      case "Unmount":
        if (!this.mounts.includes(ID)) return { Err: "the volume is not mounted" };
        this.mounts.splice(this.mounts.indexOf(ID), 1);
        return {};
      case "Remove":
        rmSync(path, { recursive: true });
        return {};
      default:
        return { Err: `unknown call ${url}` };
    }
  }
}
