import * as build from "../gen/version.ts";

/** The version of the daemon and the CLI, from package.json. */
export const skepVersion = build.version;

/** The only other release that may run beside this one, as a node or as a client. */
export const previousVersion = "0.8.0";

/**
 * The short id and the time (RFC 3339) of the commit that was built; both are "" when the sources were not in a git
 * repository.
 */
export const buildCommit: { readonly id: string; readonly time: string } = {
  id: build.commit,
  time: build.time,
};

/** The release of Docker Engine that Skep is compatible with. */
export const dockerVersion = "28.2.2";

/**
 * The version that the Docker API reports: Docker's version, because clients may check it, and Skep's as build metadata
 * (semantic versioning), "28.2.2+skep.X.Y.Z". Debian's packages of Docker do the same ("20.10.24+dfsg1").
 */
export const engineVersion = `${dockerVersion}+skep.${skepVersion}`;
