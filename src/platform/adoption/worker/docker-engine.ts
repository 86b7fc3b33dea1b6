import { get, type IncomingMessage } from "node:http";
import { ClusterError, errorMessage } from "../../../base/errors.ts";

/** Streams get a long idle timeout because Docker gathers all layers of an image before it sends the first byte. */
const idleTimeoutMs = { json: 60_000, stream: 1_800_000 };
const jsonBytesMax = 64 * 1024 * 1024;

export type Labels = Readonly<Record<string, string>> | null | undefined;

/** The fields of Docker's API responses that `skep adopt` reads. */
export interface DockerContainer {
  readonly Id: string;
  /** A name, or an id if the name has moved to another image. */
  readonly Image: string;
  readonly ImageID: string;
  /** In seconds since 1970. */
  readonly Created?: number;
  readonly State: string;
  readonly Labels: Labels;
  readonly Mounts?: readonly DockerMount[] | null;
  readonly NetworkSettings?: { readonly Networks?: Readonly<Record<string, unknown>> | null };
}

export interface DockerMount {
  readonly Type: string;
  readonly Name?: string;
  readonly Source: string;
  readonly Destination: string;
  readonly RW: boolean;
}

export interface DockerVolumeJson {
  readonly Name: string;
  readonly Driver: string;
  readonly Mountpoint: string;
  readonly Labels: Labels;
  readonly Options: Labels;
}

/** Reads from the Docker Engine of this host. It sends nothing but GET, so it cannot change anything there. */
export class DockerEngine {
  readonly #socket: string;

  constructor(socket: string) {
    this.#socket = socket;
  }

  /** Throws UNAVAILABLE if Docker is unreachable, NOT_FOUND for a 404, and INTERNAL for any other error status. */
  async json<T>(path: string): Promise<T> {
    const text = await readBody(await this.stream(path, idleTimeoutMs.json));
    try {
      return JSON.parse(text) as T;
    } catch {
      throw new ClusterError("INTERNAL", `${this.#socket} does not answer like Docker`);
    }
  }

  async stream(path: string, timeout = idleTimeoutMs.stream): Promise<IncomingMessage> {
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      const call = get({ socketPath: this.#socket, path, timeout, agent: false }, resolve);
      call.on("timeout", () => call.destroy(new Error(`silent for ${timeout / 1000} s`)));
      call.on("error", (cause) => {
        const text = `Docker does not answer at ${this.#socket} (${errorMessage(cause)}): start it, or name its socket with skepd's option docker-socket`;
        reject(new ClusterError("UNAVAILABLE", text, { cause }));
      });
    });
    response.on("error", () => {}); // Whoever consumes the stream still gets the error.
    if (response.statusCode === 200) return response;
    const text = `Docker refuses GET ${path.split("?")[0]}: ${(await readBody(response)).trim().slice(0, 300)}`;
    throw new ClusterError(response.statusCode === 404 ? "NOT_FOUND" : "INTERNAL", text);
  }

  containers(): Promise<DockerContainer[]> {
    return this.json("/containers/json?all=1");
  }

  async volumes(): Promise<DockerVolumeJson[]> {
    return (await this.json<{ Volumes: DockerVolumeJson[] | null }>("/volumes")).Volumes ?? [];
  }
}

async function readBody(response: IncomingMessage): Promise<string> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of response as AsyncIterable<Buffer>) {
    chunks.push(chunk);
    bytes += chunk.length;
    if (bytes > jsonBytesMax) throw new ClusterError("INTERNAL", "Docker's answer is too long");
  }
  return Buffer.concat(chunks).toString();
}
