import { readFile, realpath } from "node:fs/promises";
import { homedir } from "node:os";
import { dirname, join } from "node:path";
import { makeFolderDurably, writeFileAtomic } from "../../base/atomic-file.ts";
import { defined } from "../../base/defined.ts";
import { ClusterError, errnoCode } from "../../base/errors.ts";
import { tryJson } from "../../base/json-field.ts";
import { runCredentialHelper } from "./credential-helper.ts";

// Uses Docker's credential storage, so that one login works for both programs.

const dockerHub = "https://index.docker.io/v1/";

/** Docker API v1.50, AuthConfig. */
export interface Credentials {
  readonly username: string;
  readonly password: string;
  readonly serveraddress: string;
  readonly identitytoken?: string;
  readonly registrytoken?: string;
}

/** The fields of docker's config.json that concern credentials. */
export interface DockerConfig {
  readonly auths?: Readonly<
    Record<string, { auth?: string; identitytoken?: string; registrytoken?: string } | null>
  >;
  readonly credsStore?: string;
  readonly credHelpers?: Readonly<Record<string, string>>;
}

export function dockerConfigPath(): string {
  return join(process.env["DOCKER_CONFIG"] || join(homedir(), ".docker"), "config.json");
}

/** The name under which docker stores a registry's credentials. `address` is a host, a URL, or "" for Docker Hub. */
export function serverKey(address: string): string {
  const host = address.replace(/^https?:\/\//, "").replace(/\/.*$/, "");
  return /^((index\.|registry-1\.)?docker\.io)?$/.test(host) ? dockerHub : host;
}

/** The credentials for a `serverKey`, from its helper or else from the file. Throws when the helper fails. */
export function findCredentials(config: DockerConfig, server: string): Credentials | undefined {
  const helper = helperOf(config, server);
  const output = helper && runCredentialHelper(helper, "get", server);
  if (output) {
    const { Username = "", Secret = "" }: { Username?: string; Secret?: string } = parseObject(
      output,
      `the answer of docker-credential-${helper}`,
    );
    // In the helper protocol, this user name marks the secret as an identity token.
    return Username === "<token>"
      ? { username: "", password: "", serveraddress: server, identitytoken: Secret }
      : { username: Username, password: Secret, serveraddress: server };
  }
  const entry = entryOf(config.auths, server);
  if (!entry?.auth && !entry?.identitytoken && !entry?.registrytoken) return undefined;
  const [username = "", ...password] = Buffer.from(entry.auth ?? "", "base64")
    .toString()
    .split(":");
  return {
    username,
    password: password.join(":"),
    serveraddress: server,
    ...defined({ identitytoken: entry.identitytoken, registrytoken: entry.registrytoken }),
  };
}

/** Stores credentials, and returns where they were stored. */
export async function storeCredentials({
  username,
  password,
  serveraddress,
}: Credentials): Promise<"helper" | "file"> {
  const config = await readConfig();
  const helper = helperOf(config, serveraddress);
  if (helper)
    runCredentialHelper(
      helper,
      "store",
      JSON.stringify({ ServerURL: serveraddress, Username: username, Secret: password }),
    );
  const entry = helper ? {} : { auth: Buffer.from(`${username}:${password}`).toString("base64") };
  await writeConfig({
    ...config,
    auths: { ...otherAuths(config, serveraddress), [serveraddress]: entry },
  });
  return helper ? "helper" : "file";
}

/** Removes the credentials for a `serverKey`. Returns false when there were none. */
export async function eraseCredentials(server: string): Promise<boolean> {
  const config = await readConfig();
  const helper = helperOf(config, server);
  const wasInHelper = helper ? runCredentialHelper(helper, "erase", server) !== undefined : false;
  if (entryOf(config.auths, server) === undefined) return wasInHelper;
  await writeConfig({ ...config, auths: otherAuths(config, server) });
  return true;
}

function helperOf(config: DockerConfig, server: string): string | undefined {
  return entryOf(config.credHelpers, server) ?? config.credsStore;
}

// Other programs write a registry's name as a URL, or "docker.io" for Docker Hub.
function entryOf<T>(
  entries: Readonly<Record<string, T>> | undefined,
  server: string,
): T | undefined {
  return (
    entries?.[server] ??
    Object.entries(entries ?? {}).find(([key]) => isKeyForServer(key, server))?.[1]
  );
}

// Excludes the token entries that Docker's browser login stores under Docker Hub's address.
function isKeyForServer(key: string, server: string): boolean {
  return serverKey(key) === server && !/\/(access|refresh)-token$/.test(key);
}

function otherAuths(config: DockerConfig, server: string): NonNullable<DockerConfig["auths"]> {
  return Object.fromEntries(
    Object.entries(config.auths ?? {}).filter(([key]) => !isKeyForServer(key, server)),
  );
}

async function readConfig(): Promise<DockerConfig> {
  const text = await readFile(dockerConfigPath(), "utf8").catch((error: unknown) => {
    if (errnoCode(error) === "ENOENT") return "";
    throw error;
  });
  return parseObject(text.trim() || "{}", dockerConfigPath());
}

async function writeConfig(config: DockerConfig): Promise<void> {
  // Write through a symlink instead of replacing it.
  const path = await realpath(dockerConfigPath()).catch(dockerConfigPath);
  await makeFolderDurably(dirname(path), 0o700);
  await writeFileAtomic(path, `${JSON.stringify(config, null, "\t")}\n`, 0o600);
}

function parseObject(text: string, source: string): object {
  // The parser's message would quote the text, which has passwords.
  const value = tryJson(text);
  if (typeof value === "object" && value !== null && !Array.isArray(value)) return value;
  throw new ClusterError("FAILED_PRECONDITION", `${source} is not a JSON object; correct it`);
}
