import type { ChildProcess } from "node:child_process";
import { mkdirSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import type { TestHost } from "../cluster/test-hosts.ts";
import { until } from "../until.ts";

/**
 * A FUSE mount that stands in for a share of a file server. While its server is stopped, every call on it blocks. It
 * exists only in a mount namespace of the test host. The server is killed with this process, which ends all such calls.
 */
export class TestShare {
  /** Starts programs in the namespace that has the mount. */
  readonly host: TestHost;
  /** The mount point. */
  readonly path: string;
  /** The folder whose files the share shows. This process can always use it. */
  readonly files: string;
  readonly #server: ChildProcess;
  #isClosed = false;

  private constructor(plain: TestHost, folder: string) {
    this.path = join(folder, "share");
    this.files = join(folder, "files");
    for (const path of [this.path, this.files]) mkdirSync(path, { recursive: true });
    const apart = ["--mount", "--propagation=slave", "setpriv", "--pdeathsig=KILL"];
    const server = ["bindfs", "-f", this.files, this.path];
    this.#server = plain.spawn("unshare", [...apart, ...server], {
      stdio: ["ignore", "ignore", "inherit"],
    });
    // Without this, a test would only see "Transport endpoint is not connected".
    this.#server.on("exit", (code, signal) => {
      if (!this.#isClosed)
        process.stderr.write(
          `the server of ${this.path} has ended with ${signal ?? `exit code ${code}`}\n`,
        );
    });
    const enter = `--mount=/proc/${this.#server.pid}/ns/mnt`;
    this.host = {
      ...plain,
      spawn: (file, args, options) => plain.spawn("nsenter", [enter, file, ...args], options),
    };
  }

  /** Hosts that are given the same `folder` see the same files at the same path. */
  static async on(plain: TestHost, folder = plain.stateDir): Promise<TestShare> {
    const share = new TestShare(plain, folder);
    await until("the share", 30_000, () => share.mounts().includes(share.path));
    return share;
  }

  /** The text of the namespace's table of mounts. */
  mounts(): string {
    return readFileSync(`/proc/${this.#server.pid}/mountinfo`, "utf8");
  }

  async stopServing(): Promise<void> {
    this.#server.kill("SIGSTOP");
    const threads = `/proc/${this.#server.pid}/task`;
    await until("a stopped server", 30_000, () =>
      readdirSync(threads).every((id) =>
        /\) T /.test(readFileSync(`${threads}/${id}/stat`, "utf8")),
      ),
    );
  }

  serve(): void {
    this.#server.kill("SIGCONT");
  }

  close(): void {
    this.#isClosed = true;
    this.#server.kill("SIGKILL");
  }
}
