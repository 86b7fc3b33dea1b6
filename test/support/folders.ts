import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";

const user = `u${process.getuid?.()}`;
const ownFolder = new RegExp(`^skep-.*-${user}p(\\d+)-\\w{6}$`);
// The names have their maker's process id, so that the folders of a killed run go too.
process.on("exit", () => {
  for (const name of readdirSync(tmpdir()).filter((entry) => ownFolder.test(entry))) {
    const maker = Number(ownFolder.exec(name)?.[1]);
    if (maker === process.pid || hasEnded(maker))
      rmSync(join(tmpdir(), name), { recursive: true, force: true });
  }
});

/** A new folder that is removed when this process exits. Not for tests that mount something in it. */
export function tempFolder(name: string): string {
  return mkdtempSync(join(tmpdir(), `skep-${name}-${user}p${process.pid}-`));
}

/** Writes texts by their paths below `folder`, and returns `folder`. */
export function writeFiles(folder: string, files: Readonly<Record<string, string>>): string {
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, path)), { recursive: true });
    writeFileSync(join(folder, path), text);
  }
  return folder;
}

/** The texts below a folder by their paths, without the temporary files of atomic writes. A missing folder has none. */
export function readFiles(folder: string): Record<string, string> {
  const paths = existsSync(folder)
    ? readdirSync(folder, { recursive: true, encoding: "utf8" })
    : [];
  return Object.fromEntries(
    paths
      .filter((path) => !/\.tmp\d+-\d+$/.test(path) && statSync(join(folder, path)).isFile())
      .map((path) => [path, readFileSync(join(folder, path), "utf8")]),
  );
}

/** The content of all files below a folder, to search it. */
export function everyFile(folder: string): string {
  return readdirSync(folder, { recursive: true })
    .map((name) => join(folder, String(name)))
    .filter((path) => statSync(path).isFile())
    .map((path) => readFileSync(path, "latin1"))
    .join("\n");
}

function hasEnded(pid: number): boolean {
  try {
    return !process.kill(pid, 0);
  } catch {
    return true;
  }
}
