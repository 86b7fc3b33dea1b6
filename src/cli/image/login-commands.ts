import { createInterface } from "node:readline/promises";
import { text } from "node:stream/consumers";
import type { Command } from "commander";
import { invalidArgument } from "../../base/errors.ts";
import {
  dockerConfigPath,
  eraseCredentials,
  serverKey,
  storeCredentials,
} from "../../client/connection/credential-store.ts";
import { invalid } from "../../project/values/values.ts";
import { readHiddenLine } from "../input/read-secret.ts";
import type { OpenSession, Session } from "../session.ts";

interface LoginOptions {
  username?: string;
  password?: string;
  passwordStdin?: boolean;
}

const serverHelp = "host[:port] of the registry (default: Docker Hub)";

/** Adds `skep login` and `skep logout`. */
export function addLoginCommands(program: Command, open: OpenSession): void {
  program
    .command("login")
    .description("Log in to a registry")
    .argument("[server]", serverHelp)
    .option("-u, --username <name>", "user name")
    .option(
      "-p, --password <password>",
      "password or access token; other users of this host can see it",
    )
    .option("--password-stdin", "read the password from standard input")
    .action(async (server: string | undefined, options: LoginOptions) =>
      login(open(), serverKey(server ?? ""), options),
    );
  program
    .command("logout")
    .description("Log out of a registry")
    .argument("[server]", serverHelp)
    .action(async (address: string | undefined) => {
      const server = serverKey(address ?? "");
      const wasStored = await eraseCredentials(server);
      open().print(
        wasStored ? `Removing login credentials for ${server}` : `Not logged in to ${server}`,
      );
    });
}

async function login(
  session: Session,
  serveraddress: string,
  options: LoginOptions,
): Promise<void> {
  const username = options.username ?? (await askUsername());
  if (!/^[^:]+$/.test(username)) throw invalid("--username", username, "a name without a colon");
  const password = await readPassword(options);
  if (password === "") throw invalid("--password", "", "given and not empty");
  const credentials = { username, password, serveraddress };
  await session.client.system.logIn(credentials);
  if ((await storeCredentials(credentials)) === "file") {
    session.warn(
      `the password is stored unencrypted in ${dockerConfigPath()}; a credential helper in "credsStore" avoids that`,
    );
  }
  session.print("Login Succeeded");
}

async function askUsername(): Promise<string> {
  requireTerminal("--username");
  const terminal = createInterface({ input: process.stdin, output: process.stderr });
  try {
    return (await terminal.question("Username: ")).trim();
  } finally {
    terminal.close();
  }
}

async function readPassword({ password, passwordStdin = false }: LoginOptions): Promise<string> {
  if (password !== undefined && passwordStdin) {
    throw invalidArgument("--password and --password-stdin are mutually exclusive");
  }
  if (password !== undefined) return password;
  // All lines are read, because some registries take a JSON key file as the password.
  if (passwordStdin) return (await text(process.stdin)).replace(/\r?\n$/, "");
  requireTerminal("--password-stdin");
  return await readHiddenLine("Password: ");
}

function requireTerminal(flag: string): void {
  if (process.stdin.isTTY) return;
  throw invalidArgument(`cannot ask for credentials without a terminal; use ${flag}`);
}
