import { mkdir, readFile, rm } from "node:fs/promises";
import { dirname, join } from "node:path";
import { syncFolder, writeFileAtomic } from "../../../base/atomic-file.ts";
import { tryCommand } from "../../../base/command.ts";
import { failedPrecondition } from "../../../base/errors.ts";
import { tryJson } from "../../../base/json-field.ts";
import { unfinishedText } from "../../../model/volumes/volume-notes.ts";
import { ifPresent } from "../files.ts";

const lookTimeoutMs = 600_000;

/** Lies beside the data of a copy that came from Docker, until something uses it. Only such a copy is overwritten. */
export interface AdoptionMark {
  readonly project: string;
  /** Docker's folder with the data. */
  readonly source: string;
  /** Whether it was copied while nothing wrote to it. */
  readonly isFinished: boolean;
}

interface MarkedCopy {
  readonly name: string;
  readonly dataPath: string;
  readonly adoption?: AdoptionMark;
}

/** The places of an adoption beside a copy's data. The time of `begun` is the start of the last pass. */
export function adoptionPaths(dataPath: string) {
  const folder = join(dirname(dataPath), "adoption");
  const inside = (name: string) => join(folder, name);
  return { folder, mark: inside("mark.json"), begun: inside("begun"), work: inside("work") };
}

/** A damaged mark stands for an unfinished copy. */
export async function readAdoptionMark(dataPath: string): Promise<AdoptionMark | undefined> {
  const text = await ifPresent(readFile(adoptionPaths(dataPath).mark, "utf8"));
  if (text === undefined) return undefined;
  const damaged = { project: "NAME", source: "", isFinished: false };
  return { ...damaged, ...(tryJson(text) as AdoptionMark | undefined) };
}

export async function writeAdoptionMark(dataPath: string, mark: AdoptionMark): Promise<void> {
  const paths = adoptionPaths(dataPath);
  await mkdir(paths.folder, { recursive: true, mode: 0o700 });
  await writeFileAtomic(paths.mark, JSON.stringify(mark));
  await syncFolder(dirname(dataPath));
}

/**
 * Makes an adopted copy Skep's own, before its first use. The caller has the volume's lock. Throws FAILED_PRECONDITION
 * if the copy lacks something that Docker's volume has.
 */
export async function claimAdopted(copy: MarkedCopy | undefined): Promise<void> {
  if (copy?.adoption === undefined) return;
  const { project, source, isFinished } = copy.adoption;
  const refusal = (text: string) => failedPrecondition(`volume ${copy.name} ${text}`);
  if (!isFinished) throw refusal(unfinishedText(project));
  const { folder, mark, begun } = adoptionPaths(copy.dataPath);
  // The source may be the project's own folder, in which a deploy runs git.
  const exceptGit = ["-path", `${source}/.git`, "-prune", "-o"];
  const args = ["-H", source, ...exceptGit, "-cnewer", begun, "-print", "-quit"];
  // This fails without output if Docker's volume has been removed, which is in order.
  if ((await tryCommand("find", args, { timeoutMs: lookTimeoutMs })).stdout !== "") {
    throw refusal(
      `has changed in Docker since it was adopted: stop its containers there and run "skep adopt ${project}" again, or remove Docker's volume to go on without those changes`,
    );
  }
  await rm(mark);
  await syncFolder(folder);
  await rm(folder, { recursive: true, force: true });
}
