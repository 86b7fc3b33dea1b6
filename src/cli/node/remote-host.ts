import { spawn } from "node:child_process";
import type { CommandResult } from "../../base/command.ts";
import { skepSocket } from "../../base/default-socket.ts";
import { errnoCode } from "../../base/errors.ts";
import { ApiClient } from "../../client/connection/client.ts";
import type { SshAddress } from "../../client/connection/endpoint.ts";
import {
  nonInteractiveSshSettings,
  sshDestination,
  transportBySsh,
} from "../../client/connection/ssh-transport.ts";
import { readHiddenLine } from "../input/read-secret.ts";
import { lastLines, sshFailure, sudoFailure, sudoWantsPassword } from "./failures.ts";
import { hostText } from "./host-flags.ts";

const commandMsMax = 1_800_000;
/** Limit for each of stdout and stderr. Only the tail is retained. */
const outputCharactersMax = 256 * 1024;
const sshErrorExitCode = 255;
/** With -k, sudo always consumes the first line of stdin, so the password never reaches the command. */
const sudoWithPassword = "sudo -S -k -p ''";
/** Separates a script's output from anything printed by login scripts. */
const outputMark = "skep-output-begins";
const environment = 'export LC_ALL=C PATH="$PATH:/usr/sbin:/sbin"';

/** Runs scripts as root on a remote host, through the local `ssh` and the remote `sudo`. */
export class RemoteHost {
  readonly address: SshAddress;
  /** The remote user name and the IP address that ssh connected to. Both are set by `logIn`. */
  user = "";
  reachedIp = "";
  readonly #options: readonly string[];
  #sudo = "";
  #passwordLine = "";
  #client: ApiClient | undefined;

  /** All commands share one ssh connection through the socket `controlPath`, so the user authenticates only once. */
  constructor(address: SshAddress, controlPath: string) {
    this.address = address;
    this.#options = [
      ...nonInteractiveSshSettings,
      ...["ConnectTimeout=30", "ServerAliveInterval=10", "ServerAliveCountMax=6"],
      ...["ControlMaster=auto", `ControlPath=${controlPath}`, "ControlPersist=120"],
    ].flatMap((option) => ["-o", option]);
  }

  /** The host as the user has named it. */
  get name(): string {
    const { host, port } = this.address;
    return port === undefined ? host : `${host}:${port}`;
  }

  get socket(): string {
    return this.address.path ?? skepSocket;
  }

  /** A client of the host's daemon, with the rights of root. */
  get client(): ApiClient {
    const command = `${this.#sudo} skep --host unix://${this.socket} system dial-stdio`;
    const transport = () => transportBySsh(this.#arguments(command), this.#passwordLine);
    this.#client ??= new ApiClient(hostText(this.address), undefined, transport());
    return this.#client;
  }

  /** Finds out how to become root. Asks for sudo's password if `mayAsk`. */
  async logIn(mayAsk: boolean): Promise<void> {
    const { stdout, stderr } = await this.try(`
      echo "login $(id -u) $(id -un) $SSH_CONNECTION"
      [ "$(id -u)" = 0 ] || { sudo -n true && echo sudo works; }`);
    // The line is "login UID USER CLIENT_IP CLIENT_PORT SERVER_IP SERVER_PORT".
    const [, uid, user, , , ip = ""] = /^login .*/m.exec(stdout)?.[0].split(" ") ?? [];
    if (user === undefined)
      throw new Error(
        `the login cannot run sh: ${lastLines(stderr || stdout)}\nName another user.`,
      );
    this.user = user;
    this.reachedIp = ip;
    if (uid === "0") return;
    this.#sudo = "sudo -n";
    if (/^sudo works$/m.test(stdout)) return;
    if (!mayAsk || !sudoWantsPassword(stderr)) throw new Error(sudoFailure(user, stderr));
    this.#passwordLine = `${await readHiddenLine(`Password of ${user} for sudo on ${this.name}: `)}\n`;
    this.#sudo = sudoWithPassword;
    const tried = await this.#ssh("true", "");
    if (tried.exitCode !== 0) throw new Error(sudoFailure(user, tried.stderr));
  }

  /** Runs a shell script, and resolves with its output. Rejects if it fails. */
  async run(script: string, input?: Buffer): Promise<string> {
    const { exitCode, stdout, stderr } = await this.try(script, input);
    if (exitCode !== 0) throw new Error(lastLines(stderr || stdout) || `exit code ${exitCode}`);
    return stdout;
  }

  /**
   * Like `run`, but rejects only if ssh itself fails. The script is sent on stdin, so the user's login shell does not
   * matter. With `input`, the script must be one line without single quotes.
   */
  try(script: string, input?: Buffer): Promise<CommandResult> {
    if (input !== undefined) return this.#ssh(`sh -c 'echo ${outputMark}; ${script}'`, input);
    // The braces keep a truncated script from running.
    return this.#ssh("sh", `{\necho ${outputMark}\n${environment}\n${script}\n} </dev/null\n`);
  }

  /** Closes the shared ssh connection. A later command reconnects. */
  async close(): Promise<void> {
    this.#client = undefined;
    const args = [...this.#options, "-O", "exit", ...sshDestination(this.address)];
    const ssh = spawn("ssh", args, { stdio: "ignore", timeout: 10_000 });
    await new Promise((resolve) => ssh.on("close", resolve).on("error", resolve));
  }

  #arguments(command: string): string[] {
    return ["-T", ...this.#options, ...sshDestination(this.address), command];
  }

  #ssh(command: string, input: string | Buffer): Promise<CommandResult> {
    const ssh = spawn("ssh", this.#arguments(`${this.#sudo} ${command}`));
    const timer = setTimeout(() => ssh.kill(), commandMsMax);
    const output = { stdout: "", stderr: "" };
    for (const name of ["stdout", "stderr"] as const) {
      ssh[name].setEncoding("utf8").on("data", (text: string) => {
        output[name] = `${output[name]}${text}`.slice(-outputCharactersMax);
      });
    }
    ssh.stdin.on("error", () => {}); // The exit status is more useful than EPIPE.
    ssh.stdin.write(this.#passwordLine);
    ssh.stdin.end(input);
    return new Promise<CommandResult>((resolve, reject) => {
      ssh.on("error", (error) => {
        const isMissing = errnoCode(error) === "ENOENT";
        reject(isMissing ? new Error("this machine has no ssh.\nInstall OpenSSH.") : error);
      });
      ssh.on("close", (exitCode) => {
        output.stdout = output.stdout.split(`${outputMark}\n`).at(-1) ?? "";
        const wasLoggedIn = this.user !== "";
        if (exitCode !== null && exitCode !== sshErrorExitCode) resolve({ exitCode, ...output });
        else reject(new Error(sshFailure(this.address, output.stderr, wasLoggedIn)));
      });
    }).finally(() => clearTimeout(timer));
  }
}
