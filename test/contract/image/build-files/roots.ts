import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { systemClock } from "../../../../src/base/clock.ts";
import type { CopyAction } from "../../../../src/builder/dockerfile/plan.ts";
import { BuildFiles } from "../../../../src/builder/files/build-files.ts";
import type { FileOperations, FileScope } from "../../../../src/builder/files/file-operations.ts";

const nodeFiles = new BuildFiles({ clock: systemClock, insecureRegistries: [] });

/** New folders for each test: a source, a target, and one that stands for the rest of the host. */
export class Roots {
  top = "";
  source = "";
  target = "";
  host = "";

  /** Call it in a `describe`. */
  constructor() {
    before(function () {
      if (process.getuid?.() !== 0) this.skip();
    });
    beforeEach(() => {
      this.top = mkdtempSync(join(tmpdir(), "skep-build-files-"));
      for (const name of ["source", "target", "host"] as const) {
        this[name] = join(this.top, name);
        mkdirSync(this[name]);
      }
    });
    afterEach(() => rmSync(this.top, { recursive: true, force: true }));
  }

  /** The operations of a new build. */
  build(scope: Partial<FileScope> = {}, files = nodeFiles): FileOperations {
    const folder = mkdtempSync(join(this.top, "build-"));
    return files.forBuild({ folder, signal: new AbortController().signal, ...scope });
  }

  /** Runs a script in a folder. It has `$HOST`, and `f`, which makes files that hold their own path. */
  sh(cwd: string, script: string): string {
    const prelude =
      'umask 022; f() { for p; do mkdir -p "$(dirname "$p")"; printf %s "$p" >"$p"; done; }';
    const env = { PATH: process.env["PATH"], HOST: this.host, LC_ALL: "C" };
    return execFileSync("sh", ["-ec", `${prelude}\n${script}`], { cwd, env })
      .toString()
      .trim();
  }

  /** What the target has: "folder/", "file=content" and "link->target", with the mode and owner if they are unusual. */
  listing(): string {
    const script = `find . -mindepth 1 | sort | while read -r p; do
      if [ -L "$p" ]; then s="->$(readlink "$p")"; elif [ -d "$p" ]; then s=/
      elif [ -f "$p" ]; then s="=$(cat "$p")"; else s="|"; fi
      printf '%s ' "\${p#./}$s$(stat -c '(%a)(%u:%g)' "$p")"
    done`;
    const usual = /(?<=\/)\(755\)|\(644\)|(?<=->\S*)\(777\)|\(0:0\)/g;
    return this.sh(this.target, script).replace(usual, "");
  }
}

/** The action for "[ADD] SOURCE… DESTINATION". */
export function copyOf(words: string, fields: Partial<CopyAction> = {}): CopyAction {
  const unpack = words.startsWith("ADD ");
  const paths = words.split(" ").slice(unpack ? 1 : 0);
  return {
    kind: "copy",
    from: { kind: "context", name: "" },
    sources: paths.slice(0, -1).map((path) => ({ kind: "path", path, unpack })),
    destination: paths.at(-1) ?? "",
    ...{ chown: "", chmod: "", link: false, parents: false, exclude: [] },
    ...fields,
  };
}
