/** GET /images/json */
export interface ImageSummaryJson {
  Id: string;
  ParentId: string;
  RepoTags: string[];
  RepoDigests: string[];
  /** Seconds since 1970. */
  Created: number;
  Size: number;
  SharedSize: number;
  Labels: Record<string, string> | null;
  Containers: number;
}

/** A progress message of pull, push and load. */
export interface ProgressJson {
  status?: string;
  id?: string;
  progressDetail?: { current?: number; total?: number };
  progress?: string;
  stream?: string;
  /** The result in a form for programs. */
  aux?: object;
  error?: string;
  errorDetail?: { message: string };
}

/** GET /distribution/{name}/json */
export interface DistributionJson {
  Descriptor: { mediaType: string; digest: string; size: number };
  Platforms: { architecture: string; os: string }[];
  /** Not part of Docker's API: the registry has failed, so this is the image that the swarm has last pushed there. */
  RegistryError?: string;
}

/** DELETE /images/{name} */
export type ImageDeleteJson = { Untagged: string } | { Deleted: string };

/** A row of GET /images/{name}/history. */
export interface ImageHistoryJson {
  Id: string;
  /** Seconds since 1970. */
  Created: number;
  CreatedBy: string;
  Tags: readonly string[] | null;
  Size: number;
  Comment: string;
}
