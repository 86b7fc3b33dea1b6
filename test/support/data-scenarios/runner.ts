import { errorMessage } from "../../../src/base/errors.ts";
import type { CommandResult, Driver, LiveContainer } from "./driver.ts";
import { type Account, MarkerOracle, names } from "./oracle.ts";
import { edited, emptyProject, filesOf, renamedSuffix, type ServiceName } from "./project.ts";
import { untilAtRest, usedVolumes } from "./rest.ts";
import type { Fault, Step } from "./steps.ts";

const visitEveryMs = 250;
/** The manual's limit: the cluster learns of the first write to an anonymous volume within this time. */
const firstReportMs = 3_000;

export interface Outcome {
  /** Undefined if the promise has held. */
  readonly failure: string | undefined;
  /** The commands with their output. */
  readonly transcript: readonly string[];
  /** What has happened, each as often as it did. */
  readonly events: readonly string[];
}

/** Plays the user and the programs of one project. */
export class ScenarioRunner {
  /** For a leader of 0.5.0, which may call a VOLUME missing while its data moves into a mount. */
  toleratesFalseAlarms = false;
  readonly #driver: Driver;
  readonly #oracle = new MarkerOracle();
  readonly #transcript: string[] = [];
  readonly #events: string[] = [];
  #project = emptyProject;
  #hasRenewed = false;
  #isOver = false;

  constructor(driver: Driver) {
    this.#driver = driver;
  }

  async run(steps: readonly Step[]): Promise<Outcome> {
    const { violations } = this.#oracle;
    this.#isOver = false;
    const programs = this.#runPrograms();
    try {
      for (const step of steps) if (violations.length === 0) await this.#take(step);
      this.#oracle.checkDisks(this.#driver.disks);
    } catch (error) {
      violations.push(errorMessage(error));
    }
    this.#isOver = true;
    await programs;
    if (this.#oracle.markerCount > 0) this.#events.push("scenario with data");
    return this.outcome(violations[0]);
  }

  outcome(failure: string | undefined): Outcome {
    return { failure, transcript: this.#transcript, events: this.#events };
  }

  async #runPrograms(): Promise<void> {
    while (!this.#isOver) {
      await this.#visit(false);
      await this.#driver.sleep(visitEveryMs);
    }
  }

  async #visit(isAtRest: boolean): Promise<void> {
    for (const one of await this.#driver.containers()) this.#oracle.visit(one, isAtRest);
  }

  async #visitAtRest(): Promise<void> {
    await this.#visit(true);
    // Services that are pinned apart have their own data under one name.
    if (!this.#transcript.some((text) => text.includes('"node":"h')))
      this.#oracle.checkSharing(await this.#driver.containers());
    if (this.#oracle.hasFirstWrite) await this.#driver.sleep(firstReportMs);
    this.#oracle.hasFirstWrite = false;
  }

  async #take(step: Step): Promise<void> {
    const { edits, commands = [], fault, failing, renews = false } = step;
    this.#transcript.push(JSON.stringify(step));
    this.#events.push("step");
    if (step.restores) await this.#restore(step);
    const over = fault && !step.restores ? this.#inject(fault) : undefined;
    if (edits) {
      const project = edits.reduce(edited, this.#project);
      const deploy = (failing?: ServiceName) =>
        `deploy --resolve-image never --wait-timeout 30s -f ${this.#driver.writeProject(filesOf(project, failing))}`;
      this.#hasRenewed ||= renews;
      const isInForce = await this.#change(deploy(failing) + (renews ? " -V" : ""), step, over);
      if (isInForce) this.#project = project;
      // The host may have died before it could report the failure. The user then fixes the program.
      if (isInForce && failing && fault) await this.#change(deploy(), { edits }, undefined);
    }
    for (const line of commands) await this.#change(line, step, over);
    await over;
    await untilAtRest(this.#driver, "all run");
    await this.#visitAtRest();
    await this.#driver.afterStep?.();
  }

  async #restore({ fault, regrets }: Step): Promise<void> {
    const volume = await this.#someVolume();
    await this.#driver.setRepository();
    this.#oracle.beginRestore();
    let due = new Map<string, string[]>();
    if ((await this.#command(`volume backup ${volume}`)).isOk) {
      const { isOk, output } = await this.#command(
        `volume restore ${volume}`,
        fault && this.#inject(fault),
      );
      if (!isOk && !fault) throw new Error("a restore fails");
      await untilAtRest(this.#driver, "all run");
      await this.#visitAtRest();
      if (isOk && regrets && !fault) {
        due = this.#oracle.lostByRestore();
        await this.#follow(/set aside.*`skep ([^`]*)`/.exec(output)?.[1] ?? "is missing");
        await untilAtRest(this.#driver, "all run");
        await this.#visitAtRest();
      }
    }
    this.#oracle.endRestore(this.#driver.disks, due);
  }

  async #follow(advice: string): Promise<void> {
    if (!(await this.#command(advice)).isOk) throw new Error(`the advice "${advice}" fails`);
  }

  async #someVolume(): Promise<string> {
    const volumes = await usedVolumes(this.#driver);
    return volumes[this.#events.length % volumes.length] ?? "none";
  }

  // Returns whether the change is in force.
  async #change(
    line: string,
    { edits, failing, regrets, keepsAll }: Step,
    fault: Promise<void> | undefined,
  ): Promise<boolean> {
    const { isOk, output, closed } = await this.#command(line, fault, !keepsAll);
    // Pins and paths of the hosts may contradict each other, so that the service has no node.
    const mayFail =
      !edits || failing || fault || this.#transcript.some((text) => /"node":"h|\/host/.test(text));
    if (!isOk && (keepsAll || !mayFail))
      throw new Error(`a sound deploy fails: ${output.split("\n").slice(-2)}`);
    if (closed.size === 0) return isOk;

    this.#events.push("data left behind");
    const [, advice] = /left behind.*`skep (stack rollback[^`]*)`/.exec(output) ?? [];
    if (!regrets || advice === undefined) return isOk;
    await this.#visitAtRest();
    const before = await this.#driver.containers();
    await this.#follow(advice);
    const lines = output.split("\n").filter((text) => text.includes(advice));
    const isAdvised = (account: Account) => lines.some((text) => names(text, account));
    this.#oracle.reopen(new Map([...closed].filter(([, account]) => isAdvised(account))));
    for (const [from, to] of renamesBetween(before, await this.#driver.containers()))
      this.#oracle.rename(from, to);
    this.#events.push("data brought back");
    return false;
  }

  async #command(
    given: string,
    fault?: Promise<void>,
    isExcused = true,
  ): Promise<CommandResult & { closed: Map<string, Account> }> {
    const driver = this.#driver;
    const line = given.includes("VOLUME")
      ? given.replace("VOLUME", await this.#someVolume())
      : given;
    if (this.#hasRenewed && / -V|rollback/.test(line)) this.#oracle.expectRenewal();
    const before = await driver.containers();
    const { isOk, output } = await driver.skep(line);
    this.#transcript.push(`$ skep ${line}`, output);
    this.#events.push(`${/^\w+( \w+)?/.exec(line)?.[0]} ${isOk ? "succeeds" : "fails"}`);
    if (!this.toleratesFalseAlarms && output.includes("is missing on node"))
      throw new Error("a false alarm of lost data");
    const losses = output.match(/^.* is left behind [^;]*/gm) ?? [];
    if (new Set(losses).size < losses.length) throw new Error("one loss has several ways back");
    await fault;
    await untilAtRest(driver, "some may wait");
    const after = await driver.containers();
    for (const [from, to] of renamesBetween(before, after)) {
      this.#oracle.rename(from, to);
      this.#events.push("rename");
    }
    // A first deploy that fails leaves its new services running, so its warnings hold for these.
    const staying = after.filter(({ service }) => !before.some((one) => one.service === service));
    const holds = (text: string) =>
      isOk || staying.some(({ service }) => text.includes(`${service} `));
    const closed = this.#oracle.told(isExcused ? output.split("\n").filter(holds) : [], after);
    if (line.includes("prune --all")) this.#oracle.forgetUnused(after);
    return { isOk, output, closed };
  }

  async #inject({ kind, host, afterMs }: Fault): Promise<void> {
    await this.#driver.sleep(afterMs);
    await this.#driver.inject(kind, host).catch((error: unknown) => {
      this.#oracle.violations.push(`${kind} of ${host}: ${errorMessage(error)}`);
    });
    this.#events.push(kind);
  }
}

// The services that run only under their other name afterwards.
function renamesBetween(
  before: readonly LiveContainer[],
  after: readonly LiveContainer[],
): [string, string][] {
  const namesOf = (containers: readonly LiveContainer[]) =>
    new Set(containers.map(({ service }) => service));
  const [old, now] = [namesOf(before), namesOf(after)];
  return [...old].flatMap((from): [string, string][] => {
    const to = from.endsWith(renamedSuffix)
      ? from.replace(renamedSuffix, "")
      : from + renamedSuffix;
    return now.has(to) && !now.has(from) && !old.has(to) ? [[from, to]] : [];
  });
}
