/** The `skep` client sends "skep/VERSION" as its User-Agent. The previous release sends none. */
export const userAgentProduct = "skep";

/** The header with the daemon's version, in every response. The previous release and dockerd send none. */
export const versionHeader = "skep-version";
