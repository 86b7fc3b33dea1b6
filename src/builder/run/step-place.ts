import type { Root } from "../dockerfile/plan.ts";
import type { StepFolder } from "./step-folder.ts";
import type { Section } from "./transcript.ts";

/** The files of a stage, an image or a context. */
export interface Source {
  /** Topmost first. A context has one. */
  readonly folders: readonly string[];
  /** That of the tree. A context has none, since only its content says whether it has changed. */
  readonly id?: string;
  readonly digestsFile?: string | undefined;
}

/** Where one step runs, and what it reads. */
export interface StepPlace {
  readonly folder: StepFolder;
  readonly section: Pick<Section, "write">;
  /** The stage before the step. */
  readonly parent: Source;
  /** False with `--no-cache`. */
  readonly usesCache: boolean;
  /** Knows the roots that the step's action names. */
  readonly sourceOf: (root: Root) => Source;
}
