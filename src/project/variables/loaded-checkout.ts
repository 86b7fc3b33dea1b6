import type { Variables } from "../../api/syntax/variables/substitute.ts";
import type { InputsJson, StackValuesJson } from "../../api/wire/variables.ts";
import type { UpContext } from "../semantics/draft.ts";
import type { FileOutcome } from "./fill/fill-store.ts";
import type { Store } from "./fill/source-records.ts";
import type { EnvFiles } from "./read-env-files.ts";
import type { LoadedProject } from "./read-inputs.ts";

/** A project as a deploy has read it, with what that deploy does to the store. */
export interface LoadedCheckout extends LoadedProject {
  readonly context: UpContext;
  /** The name of the checkout. */
  readonly checkout: string;
  /** Looks up settings such as COMPOSE_PROFILES in the shell, the stored variables and the env files. */
  readonly setting: Variables;
  /** The files and variables to record in the release. */
  readonly inputs: InputsJson;
  /** The store before this deploy, and once it has succeeded. */
  readonly store: { readonly before: StackValuesJson; readonly after: Store };
  readonly outcomes: readonly FileOutcome[];
  /** The used variables whose value in the shell is ignored, because the store has replaced it. */
  readonly staleInShell: readonly string[];
  readonly ownFiles: Pick<EnvFiles, "local" | "retained">;
  /** The variables whose values could not be inferred from a release that recorded no inputs. */
  readonly unknown: readonly string[];
}
