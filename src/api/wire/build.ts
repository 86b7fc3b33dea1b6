/** A line of the response of POST /build. */
export interface BuildLineJson {
  stream?: string;
  /** With `?stack=`, it has the key for the release too. In a dry run, `ID` is "" unless nothing needs to be built. */
  aux?: {
    ID: string;
    BuildKey?: string;
    Architecture?: string;
    /** In a dry run: the image that runs has an older version's kind of key. */
    HasFormerKey?: boolean;
  };
  error?: string;
  /** `code` is the exit code of a RUN instruction. */
  errorDetail?: { message: string; code?: number };
}

/**
 * Skep's header for the secrets of a build: a JSON object with their content in base64, by id. Docker passes secrets
 * only to BuildKit.
 */
export const buildSecretsHeader = "x-skep-build-secrets";

/** Stands before the stored key of a deployer's build. */
export const deployerKeyMark = "deployer:";

export const secretIdPattern = /^[\w.-]{1,128}$/;

/** The name under which `skep` adds the Dockerfile to a context, because it may be ignored or lie elsewhere. */
export const sentDockerfile = ".skep.Dockerfile";
