import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import {
  closeSync,
  existsSync,
  fstatSync,
  mkdirSync,
  openSync,
  readFileSync,
  realpathSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import koffi from "koffi";
import { must } from "../../../src/base/assert.ts";
import { runCommand } from "../../../src/base/command.ts";
import type { TestDaemon } from "../cluster/test-daemon.ts";
import { until } from "../until.ts";

export const hasLoopDevices = existsSync("/dev/loop-control");

export type FileSystem = "ext4" | "xfs";

/** What a cut loses of all that was not synced. Losing only the data leaves empty files. */
export type Loss = keyof typeof shutdownFlags;

const shutdownFlags = { data: 1, "names and data": 2 };
const fsIocShutdown = 0x8004587d;
const ioctl = koffi.load(null).func("int ioctl(int fd, unsigned long request, void *argument)");

const mountAndRun = `
mount -o loop "$0/disk.img" "$0/disk"
mkdir -p "$0/disk/d"
mount --bind "$0/disk/d" "$0/d"
mount --bind "$0/boot_id" /proc/sys/kernel/random/boot_id
exec "$@"`;

/**
 * Puts a daemon's data root on a loop device that can lose its power, turn read-only or stall. It is mounted only in the
 * daemon's mount namespace, and so goes away with the host's processes.
 */
export class TestDisk {
  readonly daemon: TestDaemon;
  /** Where the daemon sees the disk. Its folder "d" is the data root. */
  readonly folder: string;
  readonly #image: string;

  private constructor(daemon: TestDaemon) {
    this.daemon = daemon;
    this.folder = join(daemon.host.stateDir, "disk");
    this.#image = join(realpathSync(daemon.host.stateDir), "disk.img");
  }

  /** Makes the disk, and starts the daemon on it. */
  static async create(daemon: TestDaemon, type: FileSystem): Promise<TestDisk> {
    const disk = new TestDisk(daemon);
    for (const name of ["d", "disk"]) mkdirSync(join(daemon.host.stateDir, name));
    await runCommand("truncate", ["-s", "2G", disk.#image]);
    await runCommand(`mkfs.${type}`, ["-q", disk.#image], { timeoutMs: 120_000 });
    await disk.#start();
    return disk;
  }

  /** Where the test finds a path of the data root, while the daemon runs. */
  path(inDataRoot: string): string {
    return `/proc/${must(this.daemon.pid, "the daemon")}/root${this.folder}/d/${inDataRoot}`;
  }

  /** How many writes the device has completed. */
  writes(): number {
    return this.#withOwnDevice((_, device) =>
      Number(readFileSync(`${device}/stat`, "utf8").trim().split(/ +/)[4]),
    );
  }

  /** Takes the power at once. Whatever the daemon has answered, it did so before. Only `boot` may follow. */
  cutPower(loss: Loss): void {
    this.daemon.signal("SIGSTOP");
    this.#withOwnDevice((fd) =>
      assert.equal(ioctl(fd, fsIocShutdown, Uint32Array.of(shutdownFlags[loss])), 0),
    );
  }

  /** Ends all processes of the host, and starts it with a new boot id and with what its disk has kept. */
  async boot(): Promise<void> {
    await this.daemon.host.boot();
    await until(
      "the release of the loop device",
      60_000,
      async () => (await runCommand("losetup", ["-j", this.#image])).stdout === "",
    );
    await this.#start();
  }

  /** Does to ext4 what an I/O error does. */
  async turnReadOnly(): Promise<void> {
    const remount = ["mount", "-o", "remount,errors=remount-ro,abort", this.folder];
    await this.#withOwnDevice(() =>
      runCommand("nsenter", ["-m", "-t", String(this.daemon.pid), ...remount]),
    );
  }

  /** Blocks all writes until the returned function is called, or this process ends in whatever way. */
  async stall(): Promise<() => Promise<void>> {
    const script =
      "trap '' PIPE; fsfreeze -f /proc/self/fd/3 || exit; echo; read _; fsfreeze -u /proc/self/fd/3";
    const guard = this.#withOwnDevice((fd) =>
      spawn("sh", ["-c", script], { stdio: ["pipe", "pipe", "inherit", fd], detached: true }),
    );
    const ended = once(guard, "exit");
    await Promise.race([once(must(guard.stdout, "its output"), "data"), ended]);
    assert.equal(guard.exitCode, null, "fsfreeze has failed");
    return async () => {
      guard.stdin?.end();
      await ended;
    };
  }

  async #start(): Promise<void> {
    const { stateDir } = this.daemon.host;
    writeFileSync(join(stateDir, "boot_id"), `${randomUUID()}\n`);
    await this.daemon.start(["unshare", "-m", "sh", "-ec", mountAndRun, stateDir]);
  }

  // The faults would end any file system, so they get only a descriptor that is proven to be on this disk.
  #withOwnDevice<T>(use: (fd: number, deviceInSys: string) => T): T {
    const fd = openSync(this.path(".."), "r");
    try {
      const { dev } = fstatSync(fd);
      const device = `/sys/dev/block/${(dev >>> 8) & 0xfff}:${(dev & 0xff) | ((dev >>> 12) & 0xfff00)}`;
      assert.equal(readFileSync(`${device}/loop/backing_file`, "utf8").trim(), this.#image);
      return use(fd, device);
    } finally {
      closeSync(fd);
    }
  }
}
