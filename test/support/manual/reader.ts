import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { must } from "../../../src/base/assert.ts";
import { tryCommand } from "../../../src/base/command.ts";
import { binaries, projectRoot } from "../cluster/test-daemon.ts";
import type { TestHost } from "../cluster/test-hosts.ts";
import { until } from "../until.ts";
import {
  missingLines,
  type ShownCommand,
  type Transcript,
  transcriptsOf,
} from "./page-transcript.ts";

const commandMs = 600_000;
const waitMs = 180_000;
/** Test hosts share this machine's files and processes, so a command such as `poweroff` must never be typed. */
const harmless = /^(skep|curl|ssh-keyscan|head|echo|perl|cd|rm web\/)/;
/** These only look, so a reader repeats them until the swarm has got there. */
const looking =
  /^(skep (status|node ls|route ls|stack ps \S+|service (ls|ps .*))$|skep exec .* info persistence$|curl (?!.*--data))/;
/** A command that is shown with such a line must exit with 1. */
const failing = /PROBLEM$|^[a-z-]+ +critical |bad address|release \d+ .* failed:|rolled back/;
/** Problems of backups only name this command, which has their cause. */
const explaining = "skep swarm repository show";

/** Where the commands are typed. The host's folder is the home. */
interface Machine {
  readonly host: TestHost;
  readonly env: Readonly<Record<string, string>>;
}

/** Follows a guide in a shell, and asserts that each command prints the lines that the page shows. */
export class Reader {
  readonly #unread: Map<string, Transcript>;
  readonly #machines: Readonly<Record<string, Machine>>;
  readonly #names: Map<string, string>;
  readonly #chat: readonly string[];

  /**
   * `machines` are named by their prompts. `names` replace the page's names and addresses, in their order. `chat`
   * collects the webhook's messages.
   */
  constructor(
    page: string,
    machines: Readonly<Record<string, Machine>>,
    names: Iterable<readonly [string, string]>,
    chat: readonly string[] = [],
  ) {
    this.#unread = transcriptsOf(readFileSync(join(projectRoot, page), "utf8"));
    this.#machines = machines;
    this.#names = new Map(names);
    this.#chat = chat;
  }

  /** The headings of the sections whose commands were not typed yet. */
  get unread(): string[] {
    return [...this.#unread.keys()];
  }

  /** Adds to `names` one that is known only now, such as an id. */
  substitute(shown: string, real: string): void {
    this.#names.set(shown, real);
  }

  /**
   * Types the commands of the next section, and waits for the messages that it shows. Resolves with all output.
   * `before` has the steps that the page describes in words, by the command that follows them.
   */
  async follow(
    heading: string,
    before: Readonly<Record<string, () => Promise<unknown>>> = {},
  ): Promise<string> {
    assert.equal(this.unread[0], heading, "the next section with commands");
    const { commands, texts } = must(this.#unread.get(heading), heading);
    let printed = "";
    for (const command of commands) {
      await before[command.command]?.();
      printed += await this.#type(command);
    }
    for (const text of texts) {
      const shown = text.map((line) => this.#withNames(line));
      const isTold = () => this.#chat.some((one) => missingLines(shown, one).length === 0);
      await until("a message", waitMs, isTold, 200).catch(() =>
        assert.fail(`the chat has no message like ${shown}, but:\n${this.#chat.join("\n\n")}`),
      );
    }
    // After a failure, later sections are refused: without its context, `skep` would look for this machine's daemon.
    this.#unread.delete(heading);
    return printed;
  }

  async #type({ machine, command, output }: ShownCommand): Promise<string> {
    assert.match(command, harmless);
    const shown = output.map((line) => this.#withNames(line));
    const wantedCode = shown.some((line) => failing.test(line)) ? 1 : 0;
    let printed = "";
    let faults: string[] = [];
    const attempt = async (): Promise<boolean> => {
      const { exitCode, stdout } = await this.#run(machine, this.#withNames(command));
      printed = stdout;
      faults = missingLines(shown, printed).map((line) => `it lacks the line: ${line}`);
      if (exitCode !== wantedCode) faults.push(`its exit code is ${exitCode}`);
      return faults.length === 0;
    };
    if (looking.test(command)) await until(command, waitMs, attempt, 2_000).catch(() => {});
    else await attempt();
    if (process.env["SKEP_TEST_TRANSCRIPT"]) process.stdout.write(`$ ${command}\n${printed}\n`);
    if (faults.length > 0 && printed.includes(explaining))
      faults.push(`$ ${explaining}`, (await this.#run(machine, explaining)).stdout);
    assert.ok(faults.length === 0, [`$ ${command}`, printed, ...faults].join("\n"));
    const [token] = /--token SWMTKN\S+/.exec(printed) ?? [];
    if (token !== undefined) this.substitute("--token TOKEN", token);
    return printed;
  }

  // Each command has a shell of its own, so a file remembers the folder.
  #run(machine: string, command: string): ReturnType<typeof tryCommand> {
    const { host, env } = must(this.#machines[machine], `the machine "${machine}"`);
    const script = `cd; [ ! -e .pwd ] || cd "$(cat .pwd)"; trap 'pwd >~/.pwd' EXIT; exec 2>&1\n${command}`;
    const folders = [join(host.stateDir, "bin"), dirname(binaries.skep), process.env["PATH"]];
    return tryCommand("nsenter", [`--net=/run/netns/${host.name}`, "sh", "-c", script], {
      env: { ...env, SKEP_WRAP: "0", HOME: host.stateDir, PATH: folders.join(":") },
      timeoutMs: commandMs,
    });
  }

  #withNames(text: string): string {
    return [...this.#names].reduce((done, [shown, real]) => done.replaceAll(shown, real), text);
  }
}
