/** A line of the response of POST /build. */
export interface BuildLineJson {
  stream?: string;
  /** With `?stack=`, includes the build key, a hash of the inputs. In a dry run, `ID` is "" if a build is needed. */
  aux?: {
    ID: string;
    BuildKey?: string;
    Architecture?: string;
    /** In a dry run: the deployed image's build key has the former format, which hashes all files on disk. */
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

/** Prefixes the stored build key if the image was built by a user with only deploy rights. */
export const deployerKeyMark = "deployer:";

export const secretIdPattern = /^[\w.-]{1,128}$/;

/**
 * The name under which `skep` adds the Dockerfile to the context, because the original may be ignored or outside it.
 */
export const sentDockerfile = ".skep.Dockerfile";
