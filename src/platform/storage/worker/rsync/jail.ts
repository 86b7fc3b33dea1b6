import { readdir, readFile } from "node:fs/promises";
import type { Readable, Writable } from "node:stream";
import { bindWithoutSymlinks } from "../../../../base/kernel/bind-without-symlinks.ts";
import { preferOomKillLine } from "../../../../base/kernel/oom-protection.ts";
import { type Launch, launchNormally } from "./standby.ts";

/** Longer stderr lines are truncated. */
const lineLengthMax = 2_000;

// The script is PID 1 of its own namespace and is killed with the daemon, so the kernel also kills all its children.
const namespaces = [
  ...["--pdeathsig", "KILL", "unshare", "--pid", "--kill-child", "--mount-proc"],
  ...["--propagation", "slave", "--net", "sh", "-ec"],
];

// Takes the folder, its access mode, the work folder, the script and `ignoresSymlinks` as $1 to $5. The new root is
// mounted over /sys, which exists on every host. `nodev` stops a device file in the volume from exposing a host disk.
// libc needs /proc/self to chmod without following symlinks.
const enterJail = `
${preferOomKillLine}
rsync=$(command -v rsync) || { echo 'rsync is not installed; run "apt install rsync"' >&2; exit 127; }
mount -n -t tmpfs -o size=64k,mode=700 jail /sys
cd /sys
mkdir data work dev proc usr
for path in bin lib lib64 usr/bin usr/lib usr/lib64; do
  if [ -L "/$path" ]; then cp -P "/$path" "$path"
  elif [ -d "/$path" ]; then mount -n -o bind,ro,X-mount.mkdir "/$path" "$path"
  fi
done
: > rsync
mknod dev/null c 1 3
mount -n -o bind,ro "$rsync" rsync
mount -n -t proc -o subset=pid proc proc
if [ -n "$5" ]; then ${bindWithoutSymlinks('"$1"', "data", "$2")}
else mount -n -o "bind,nodev,nosuid,noexec,$2" "$1" data
fi
[ -z "$3" ] || mount -n -o bind,nodev,nosuid,noexec "$3" work
script=$4
shift 5
exec unshare --root=. --wd=/data /usr/bin/env -i PATH=/usr/bin:/bin LC_ALL=C TMPDIR=/work sh -ec "$script" sh "$@"
`;

export interface JailOptions {
  /** The script sees it as /data, which is its working folder. */
  readonly folder: string;
  readonly access: "ro" | "rw";
  /** The script sees it as /work. */
  readonly workFolder?: string;
  /** Keeps paths from following the symlinks in `folder`, even to other places within it. */
  readonly ignoresSymlinks?: boolean;
  readonly script: string;
  readonly args: readonly string[];
  readonly launch?: Launch | undefined;
  /** Called with each line of the script's stderr. */
  readonly onMessage: (line: string) => void;
}

/**
 * Runs a shell script as root in a chroot without network access. It sees only its folders and the system binaries,
 * with rsync at /rsync, so symlinks in the volume cannot reach anything else on the host.
 */
export class Jail {
  readonly input: Writable;
  readonly output: Readable;
  /** Resolves with the exit code when all processes have ended and `output` was read; -1 after a signal. */
  readonly ended: Promise<number>;
  readonly #child;
  #counters = "";

  constructor({
    folder,
    access,
    workFolder = "",
    ignoresSymlinks,
    script,
    args,
    launch = launchNormally,
    onMessage,
  }: JailOptions) {
    const settings = [folder, access, workFolder, script, ignoresSymlinks ? "yes" : ""];
    const words = [...namespaces, enterJail, "sh", ...settings, ...args];
    const child = launch("setpriv", words);
    this.#child = child;
    this.ended = new Promise((resolve) => child.once("close", (code) => resolve(code ?? -1)));
    child.on("error", (error) => onMessage(error.message));
    this.input = child.stdin.on("error", () => {}); // The exit code explains any write error.
    this.output = child.stdout;
    let rest = "";
    child.stderr.setEncoding("utf8").on("data", (text: string) => {
      const lines = (rest + text).split(/[\r\n]/).map((line) => line.slice(0, lineLengthMax));
      rest = lines.pop() ?? "";
      for (const line of lines) if (line !== "") onMessage(line);
    });
  }

  kill(): void {
    this.#child.kill("SIGKILL");
    this.input.destroy();
    this.output.destroy();
  }

  /** Whether any process has run since the last call. rsync can be silent for minutes while it compares a file. */
  async hasMadeProgress(): Promise<boolean> {
    const proc = `/proc/${this.#child.pid}/root/sys/proc`;
    const pids = (await readdir(proc).catch(() => [])).filter((name) => /^\d+$/.test(name));
    const counters = await Promise.all(pids.map((pid) => countersOf(`${proc}/${pid}`)));
    const before = this.#counters;
    this.#counters = counters.join();
    return this.#counters !== before;
  }
}

// `stat` contains the CPU time, and the voluntary context switches in `status` reflect I/O waits.
async function countersOf(folder: string): Promise<string> {
  const read = (name: string) => readFile(`${folder}/${name}`, "latin1").catch(() => "");
  return `${await read("stat")} ${/^voluntary_ctxt_switches.*/m.exec(await read("status"))}`;
}
