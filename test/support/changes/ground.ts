import type { User } from "./steps.ts";

export interface Answer {
  readonly exitCode: number;
  readonly output: string;
}

/** The cluster and the checkouts of a team: in the simulator, or with real daemons and git. */
export interface Ground {
  folderOf(user: User): string;
  /** Adds a commit to the one branch. The first has the number 0. */
  commit(files: Readonly<Record<string, string>>): Promise<void>;
  pull(user: User): Promise<void>;
  /** The command's first request for a release waits for `meanwhile`. */
  skep(user: User, line: string, meanwhile?: () => Promise<void>): Promise<Answer>;
  /** Runs `docker service update` with one flag. */
  dockerUpdate(
    service: string,
    flag: "--force" | "--label-add" | "--env-add" | "--mount-add",
    value: string,
  ): Promise<void>;
  get<T>(path: string): Promise<T>;
  /** The variable CODE of an image, if it exists and has one. */
  codeOf(image: string): Promise<string | undefined>;
  sleep(ms: number): Promise<void>;
}
