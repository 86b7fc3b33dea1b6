import type { Task } from "../../src/gen/skep/Task.ts";
import type { StoreView } from "../../src/store/store-view.ts";
import type { CopyFacts } from "../../src/worker/volumes/orders/next-copy-step.ts";

/** A copy on a simulated disk. The writes to a volume are numbered, and a copy has those up to `rows`. */
export interface SimCopy {
  readonly id: string;
  readonly name: string;
  state: CopyFacts["state"];
  isSealed: boolean;
  rows: number;
}

/** A container that is prepared or runs, with the copies that are mounted in it. */
export interface SimContainer {
  readonly task: Task;
  readonly mounts: readonly { readonly copy: SimCopy; readonly isWritable: boolean }[];
  isRunning: boolean;
  isStopping: boolean;
}

/** What the oracle sees of a worker, whether its daemon runs or not. */
export interface VolumeHost {
  readonly name: string;
  readonly copies: ReadonlySet<SimCopy>;
  readonly containers: ReadonlyMap<string, SimContainer>;
}

/** The image of a task that the user allows to start beside its predecessor. */
export const startFirstImage = "ok-start-first";

/** Knows every acknowledged write, and checks the guarantees of volumes against the disks of all workers. */
export class VolumeOracle {
  readonly hosts: VolumeHost[] = [];
  readonly #acknowledged = new Map<string, number>();
  readonly #report: (violation: string) => void;
  #newestIndex = 0;

  constructor(report: (violation: string) => void) {
    this.#report = report;
  }

  /** Appends the next write to a copy, and acknowledges it. */
  write(copy: SimCopy): void {
    copy.rows += 1;
    this.#acknowledged.set(copy.name, Math.max(copy.rows, this.#rowsOf(copy.name)));
  }

  /** Checks a container that is about to start. */
  starting(host: VolumeHost, { task, mounts }: SimContainer): void {
    const mayOverlap = task.spec?.container?.image.startsWith(startFirstImage) === true;
    for (const { copy, isWritable } of mounts) {
      if (copy.isSealed) this.#report(`task ${task.id} starts on the sealed copy ${copy.id}`);
      if (!isWritable) continue;
      for (const other of this.hosts) {
        for (const writer of other.containers.values()) {
          const writes = writer.mounts.some((one) => one.isWritable && one.copy.name === copy.name);
          if (!writer.isRunning || !writes) continue;
          if (mayOverlap && other === host && !writer.isStopping) continue;
          this.#report(
            `two writers of ${copy.name}: ${task.id} on ${host.name}, ${writer.task.id} on ${other.name}`,
          );
        }
      }
    }
  }

  /** Checks the state after a step. `views` are the stores of the running managers. */
  check(views: readonly StoreView[]): void {
    for (const { name, containers } of this.hosts) {
      for (const { task, mounts, isRunning } of containers.values()) {
        const old = mounts.find(({ copy }) => isRunning && !this.#isValid(copy))?.copy;
        if (old) this.#report(`task ${task.id} runs on ${name} with ${this.#describe(old)}`);
      }
    }
    const newest = views.reduce((index, view) => Math.max(index, view.index), this.#newestIndex);
    this.#newestIndex = newest;
    const view = views.find(({ index }) => index === newest);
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

  /** Describes a transfer that has neither finished nor been undone everywhere; undefined if there is none. */
  whyUnfinished(view: StoreView): string | undefined {
    for (const { id, name, home, transfer } of view.all("volume")) {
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

  #rowsOf(name: string): number {
    return this.#acknowledged.get(name) ?? 0;
  }

  #isValid({ name, state, rows }: SimCopy): boolean {
    return state !== "COPY_INCOMING" && rows === this.#rowsOf(name);
  }

  #copiesOf(name: string): SimCopy[] {
    return this.hosts.flatMap(({ copies }) => [...copies].filter((copy) => copy.name === name));
  }

  #describe({ id, name, rows }: SimCopy): string {
    return `copy ${id}, which has ${rows} of the ${this.#rowsOf(name)} writes to ${name}`;
  }
}
