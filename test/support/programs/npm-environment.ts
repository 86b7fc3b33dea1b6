/**
 * The environment for programs that download from npm's registry. The test runner unsets NODE_EXTRA_CA_CERTS,
 * and this sets it again, because the registry may be behind a proxy with a private CA.
 */
export function npmEnvironment(): NodeJS.ProcessEnv {
  const file = process.env["SKEP_TEST_EXTRA_CA_CERTS"];
  return file ? { ...process.env, NODE_EXTRA_CA_CERTS: file } : process.env;
}
