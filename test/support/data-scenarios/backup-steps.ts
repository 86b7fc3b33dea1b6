import type { CommandResult, Driver } from "./driver.ts";
import type { Checkpoint, MarkerOracle } from "./oracle.ts";
import { type Hostname, hostnames, stack } from "./project.ts";
import { usedVolumes } from "./rest.ts";
import type { Fault, Step } from "./step.ts";

/** How many of the commands that `status` prints the user tries after a host's death. */
const adviceMax = 6;

/** What the runner does for these steps. */
export interface User {
  /** Runs a command, and waits for the fault and the cluster. */
  command(line: string, fault?: Promise<void>): Promise<CommandResult>;
  /** Throws if the command fails. */
  follow(advice: string): Promise<void>;
  inject(fault: Fault): Promise<void>;
  /** Waits until all tasks run, and checks their data. */
  settle(): Promise<void>;
}

interface Backup {
  readonly id: string;
  readonly volume: string;
  readonly checkpoint: Checkpoint;
}

/** Makes and restores the backups of a scenario, and remembers what each must contain. */
export class BackupSteps {
  readonly #driver: Driver;
  readonly #oracle: MarkerOracle;
  readonly #user: User;
  readonly #backups: Backup[] = [];

  constructor(driver: Driver, oracle: MarkerOracle, user: User) {
    this.#driver = driver;
    this.#oracle = oracle;
    this.#user = user;
  }

  /** Returns whether it has succeeded. No scenario lasts 48 hours, so all earlier backups must still exist. */
  async backUp(volume: string): Promise<boolean> {
    await this.#driver.setRepository();
    const accounts = this.#oracle.copyAccounts();
    const { isOk, output } = await this.#user.command(`volume backup ${volume}`);
    if (!isOk) return false;
    const id = /backup (\w+) shows/.exec(output)?.[1] ?? "unknown";
    this.#backups.push({
      id,
      volume,
      checkpoint: { accounts, lastMarker: this.#oracle.lastMarker },
    });
    for (const backup of this.#backups) {
      const listing = await this.#driver.skep(`volume backups ${backup.volume}`);
      if (!listing.output.includes(backup.id))
        throw new Error(`a recent backup is gone: ${backup.id} of ${backup.volume}`);
    }
    return true;
  }

  /** Restores the backup that is `age` backups older than the latest, or else the oldest. */
  async restore(age: number, { fault, regrets, restores }: Step): Promise<void> {
    const backup = this.#backups.at(-1 - age) ?? this.#backups[0];
    if (backup === undefined) return;
    const [oracle, user] = [this.#oracle, this.#user];
    // With `restores`, Skep may have named the volume, so the oracle cannot tell who mounts it.
    oracle.beginRestore(
      backup.checkpoint,
      restores ? undefined : backup.volume.replace(`${stack}_`, ""),
    );
    const line = `volume restore ${backup.volume}${age > 0 || !restores ? ` --at ${backup.id}` : ""}`;
    let result = await user.command(line, fault && user.inject(fault));
    // The service may have gained a volume since the backup.
    if (!restores && !result.isOk && result.output.includes("--alone"))
      result = await user.command(`${line} --alone`);
    if (!result.isOk && !fault) throw new Error(`a restore fails: ${result.output}`);
    await user.settle();
    if (result.isOk) oracle.checkRestored(await this.#driver.containers());
    const isUndone = result.isOk && regrets && !fault;
    const due = isUndone ? oracle.lostByRestore() : undefined;
    if (isUndone) {
      await user.follow(/set aside.*`skep ([^`]*)`/.exec(result.output)?.[1] ?? "is missing");
      await user.settle();
    }
    oracle.endRestore(this.#driver.disks, due);
  }

  /** Backs all volumes up, and cuts the host's power until the advice of `status` has brought all services back. */
  async loseHost(host: Hostname): Promise<void> {
    const accounts = this.#oracle.copyAccounts();
    for (const volume of await usedVolumes(this.#driver)) await this.backUp(volume);
    const services = await this.#runningServices();
    this.#oracle.beginRestore({ accounts, lastMarker: this.#oracle.lastMarker });
    await this.#driver.inject("outage", host, () => this.#recover(services, host));
    await this.#user.settle();
    this.#oracle.endRestore(this.#driver.disks);
  }

  async #recover(services: readonly string[], deadHost: Hostname): Promise<void> {
    const liveHost = hostnames.find((host) => host !== deadHost) ?? "";
    const tried: string[] = [];
    for (;;) {
      const { output } = await this.#user.command("status");
      const running = await this.#runningServices();
      const missing = services.filter((service) => !running.includes(service));
      if (missing.length === 0) return;
      const advice = output
        .match(/(?<=["`]skep )(volume restore|service update) [^"`]*/g)
        ?.find((line) => !tried.includes(line));
      if (advice === undefined || tried.push(advice) > adviceMax)
        throw new Error(`the advice of status does not bring a service back: ${missing}`);
      await this.#user.follow(advice.replaceAll("NODE", liveHost).replaceAll("'", ""));
    }
  }

  async #runningServices(): Promise<string[]> {
    return (await this.#driver.containers()).map(({ service }) => service);
  }
}
