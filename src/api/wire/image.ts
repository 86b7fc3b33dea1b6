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
  /** For each parameter `use`: whether its nodes would run the same image as now. May be absent. */
  IsSameImage?: boolean[];
  /** The image's VOLUME paths on those nodes. Absent if they were not read. */
  Volumes?: string[];
}

/** Not part of Docker's API: a parameter `use` of that route, which stands for services that name the image. */
export interface ImageUseJson {
  /** The digest that they run, or "". */
  Digest: string;
  Constraints: readonly string[];
}

/** Limits the length of the URL. Further uses are compared by digest. */
export const imageUsesMax = 32;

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
