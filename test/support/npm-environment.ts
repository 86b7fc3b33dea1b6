/**
 * The environment for programs that download from npm's registry. scripts/run-tests.mjs keeps the host's further
 * certificates from all others, but a proxy in front of the registry may need them.
 */
export function npmEnvironment(): NodeJS.ProcessEnv {
  const file = process.env["SKEP_TEST_EXTRA_CA_CERTS"];
  return file ? { ...process.env, NODE_EXTRA_CA_CERTS: file } : process.env;
}
