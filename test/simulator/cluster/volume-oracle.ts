import type { Task } from "../../../src/gen/skep/Task.ts";
import { isDown } from "../../../src/model/volumes/copies.ts";
import type { CopyInfo } from "../../../src/platform/storage/worker/commands/next-copy-step.ts";
import type { StoreView } from "../../../src/store/store-view.ts";

/** A copy on a simulated disk. The writes to a volume are numbered, and a copy has those up to `rows`. */
export interface SimCopy {
  readonly id: string;
  readonly name: string;
  state: CopyInfo["state"];
  isSealed: boolean;
  rows: number;
  generation?: number;
  /** The id of the restored copy from which its data stems; "" if there is none. */
  origin: string;
}

/** A container that is prepared or runs, with the copies that are mounted in it. */
export interface SimContainer {
  readonly task: Task;
  readonly mounts: readonly { readonly copy: SimCopy; readonly isWritable: boolean }[];
  isRunning: boolean;
  isStopping: boolean;
  /** Its node has been down in the leader's eyes, so a restore need not have waited for it. */
  wasGivenUp?: boolean;
}

/** What the oracle sees of a worker, whether its daemon runs or not. */
export interface VolumeHost {
  readonly name: string;
  readonly copies: ReadonlySet<SimCopy>;
  readonly containers: ReadonlyMap<string, SimContainer>;
  isFrozen(container: SimContainer): boolean;
}

/** The image of a task that the user allows to start beside its predecessor. */
export const startFirstImage = "ok-start-first";

/** Both tasks of a start-first update may have waited for their volume, and then either can be the first to start. */
function mayStartBeside(task: Task, writer: Task): boolean {
  const imageOf = ({ spec }: Task) => (spec?.container?.image ?? "").split(":");
  const [[image, deploy], [writerImage, writerDeploy]] = [imageOf(task), imageOf(writer)];
  const isSameSlot = task.serviceId === writer.serviceId && task.slot === writer.slot;
  const isSuccessor = isSameSlot && Number(writerDeploy) > Number(deploy);
  return image === startFirstImage || (isSuccessor && writerImage === startFirstImage);
}

/** Knows every acknowledged write, and checks the guarantees of volumes against the disks of all workers. */
export class VolumeOracle {
  readonly hosts: VolumeHost[] = [];
  readonly #acknowledged = new Map<string, number>();
  readonly #report: (violation: string) => void;
  readonly #origins = new Map<string, string>();
  /** The copies that restores have replaced since the last prune. */
  readonly #kept = new Set<SimCopy>();
  readonly #count: (event: string) => void;
  #newestIndex = 0;

  constructor(report: (violation: string) => void, count: (event: string) => void) {
    this.#report = report;
    this.#count = count;
  }

  /** Appends the next write to a copy, and acknowledges it. */
  write(copy: SimCopy): void {
    copy.rows += 1;
    if (this.#isReplaced(copy)) return;
    this.#acknowledged.set(copy.name, Math.max(copy.rows, this.#rowsOf(copy.name)));
  }

  /** Checks at the end of a frozen pass that the backup has every write so far. */
  checkInstant(host: string, saved: SimCopy): void {
    if (this.#isReplaced(saved) || this.#isValid(saved)) return;
    // A node that is cut off may go on with its order after the volume has moved.
    const own = this.#copiesOf(saved.name).find(({ id }) => id === saved.id);
    if (own?.rows !== saved.rows)
      this.#report(`a backup on ${host} saves ${this.#describe(saved)}`);
  }

  /** The user asks to delete old copies. */
  pruning(): void {
    this.#kept.clear();
  }

  /** Checks a container that is about to start. */
  starting(host: VolumeHost, { task, mounts }: SimContainer): void {
    if (new Set(mounts.map(({ copy }) => copy.rows)).size > 1) {
      this.#report(`task ${task.id} starts on different instants: ${JSON.stringify(mounts)}`);
    }
    for (const { copy, isWritable } of mounts) {
      if (copy.isSealed) this.#report(`task ${task.id} starts on the sealed copy ${copy.id}`);
      if (!isWritable) continue;
      for (const other of this.hosts) {
        for (const writer of other.containers.values()) {
          // `check` judges a writer of data that a restore has replaced.
          const writes = writer.mounts.some(
            (one) =>
              one.isWritable && one.copy.name === copy.name && one.copy.origin === copy.origin,
          );
          if (!writer.isRunning || !writes) continue;
          if (mayStartBeside(task, writer.task) && other === host && !writer.isStopping) continue;
          this.#report(
            `two writers of ${copy.name}: ${task.id} on ${host.name}, ${writer.task.id} on ${other.name}`,
          );
        }
      }
    }
  }

  /** Checks the state after a step. `views` are the stores of the running managers. */
  check(views: readonly StoreView[]): void {
    const newest = views.reduce((index, view) => Math.max(index, view.index), this.#newestIndex);
    this.#newestIndex = newest;
    const view = views.find(({ index }) => index === newest);
    if (view !== undefined) this.#followRestores(view);
    for (const { name, containers } of this.hosts) {
      for (const container of containers.values()) {
        if (view !== undefined && isDown(view.get("node", name))) container.wasGivenUp = true;
        const { task, mounts, isRunning, wasGivenUp } = container;
        const isOld = (copy: SimCopy) =>
          !this.#isValid(copy) && !(wasGivenUp && this.#isReplaced(copy));
        const old = mounts.find(({ copy }) => isRunning && isOld(copy))?.copy;
        if (old) this.#report(`task ${task.id} runs on ${name} with ${this.#describe(old)}`);
      }
    }
    for (const copy of this.#kept) {
      if (!this.#copiesOf(copy.name).includes(copy)) this.#report(`a restore has cost ${copy.id}`);
    }
    for (const name of this.#acknowledged.keys()) {
      const copies = this.#copiesOf(name);
      if (!copies.some((copy) => this.#isValid(copy))) this.#report(`${name} has no valid copy`);
      const id = view?.get("volume", name)?.home?.copyId;
      const home = copies.find((copy) => copy.id === id);
      if (!id || (home !== undefined && this.#isValid(home))) continue;
      this.#report(
        `the home of ${name} is ${home ? this.#describe(home) : `${id}, which is gone`}`,
      );
    }
  }

  /** Describes a backup that has not ended, or a transfer that has neither finished nor been undone everywhere; undefined if there is none. */
  whyUnfinished(view: StoreView): string | undefined {
    const frozen = this.hosts.find((one) =>
      [...one.containers.values()].some((c) => one.isFrozen(c)),
    );
    if (frozen !== undefined) return `a task on ${frozen.name} is frozen`;
    for (const { id, name, home, transfer, backups } of view.all("volume")) {
      if (backups?.run || backups?.requestedId)
        return `volume ${id} has ${JSON.stringify(backups)}`;
      if (transfer !== null) return `volume ${id} is in ${transfer.stage} to ${transfer.toNodeId}`;
      if (this.#rowsOf(name) === 0) continue;
      const copies = this.#copiesOf(name);
      const active = copies.filter(({ state, rows }) => state === "COPY_ACTIVE" && rows > 0);
      if (active.length !== 1 || active[0]?.id !== home?.copyId || home?.isNew) {
        return `volume ${id} has the home ${JSON.stringify(home)}, and the copies ${JSON.stringify(copies)}`;
      }
    }
    const left = this.hosts
      .flatMap(({ copies }) => [...copies])
      .find(({ state, isSealed }) => state === "COPY_INCOMING" || isSealed);
    return left && `a transfer has left ${JSON.stringify(left)}`;
  }

  // From the switch on, only the rows of the backup count. Until then the present data must have been whole.
  #followRestores(view: StoreView): void {
    for (const { name, home } of view.all("volume")) {
      if (!home?.isNew || home.copyId === this.#origins.get(name)) continue;
      const copies = this.#copiesOf(name);
      const restored = copies.find(({ id, origin }) => id === home.copyId && origin === id);
      if (restored === undefined) continue;
      const replaced = view.get("volume", name)?.replaced.at(-1)?.copyId;
      const present = copies.find((copy) => copy.id === replaced && this.#isValid(copy));
      if (present !== undefined) this.#kept.add(present);
      else this.#report(`the restore of ${name} does not keep the present data`);
      this.#origins.set(name, restored.id);
      this.#acknowledged.set(name, restored.rows);
      this.#count("restore switched");
    }
  }

  #isReplaced({ name, origin }: SimCopy): boolean {
    return origin !== (this.#origins.get(name) ?? "");
  }

  #rowsOf(name: string): number {
    return this.#acknowledged.get(name) ?? 0;
  }

  #isValid(copy: SimCopy): boolean {
    const { name, state, rows } = copy;
    return state !== "COPY_INCOMING" && !this.#isReplaced(copy) && rows === this.#rowsOf(name);
  }

  #copiesOf(name: string): SimCopy[] {
    return this.hosts.flatMap(({ copies }) => [...copies].filter((copy) => copy.name === name));
  }

  #describe({ id, name, rows }: SimCopy): string {
    return `copy ${id}, which has ${rows} of the ${this.#rowsOf(name)} writes to ${name}`;
  }
}
