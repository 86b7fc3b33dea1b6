// Skep's own protocol for a build (decision 0114). The client upgrades a POST to `buildSessionPath`, whose query is that
// of POST /build, to HTTP/2. On that connection the client is the server, and the daemon makes the calls below.

export const buildSessionPath = "/build/session";

/** `?name=` names a context, of which the build's own is "", or an agent. */
export const sessionCalls = {
  /** The response is an `OfferJson`. */
  offer: "/offer",
  /**
   * The request has `WantedFiles` as JSON, or is empty for all files. Each line of the response is an array of
   * `EntryJson`. Parents come before their entries.
   */
  list: "/list",
  /** The request has positions in the list, as JSON. The response has the contents, each of exactly its listed size. */
  files: "/files",
  /** Both directions are those of a connection to an ssh agent. */
  agent: "/agent",
  /** The request has the lines that POST /build responds with. The response says that they have all arrived. */
  output: "/output",
} as const;

export interface OfferJson {
  readonly dockerfile: string;
  /** The headers of POST /build that have secrets and logins, by their names in lower case. */
  readonly headers: Readonly<Record<string, string>>;
  /** `key` stands for the client's machine and path, and `selection` for the rules by which files are ignored. */
  readonly folders: readonly { name: string; key: string; selection: string }[];
  readonly agents: readonly string[];
}

/** `extra` is the target of a link, and for a file a text that changes with its content, or "" if there is none. */
export type EntryJson = readonly [
  name: string,
  type: "file" | "directory" | "symlink",
  mode: number,
  size: number,
  mtimeMs: number,
  extra: string,
];

/** In the parameter `contexts`, a JSON object by name, this prefix marks an image. */
export const imageContextPrefix = "docker-image://";
/** The value there for a folder of the client. */
export const folderContext = "local";
