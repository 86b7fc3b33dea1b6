/** The build argument by which a deploy puts the versions of stored build secrets into the cache keys. */
export const secretsVersionArgument = "SKEP_SECRETS_VERSION";
