// Mocha loads this before the tests, whose results must not depend on the shell that runs them.

// Patterns must not depend on where the length of a name breaks a message. test/contract/cli/messages.test.ts tests the
// layout.
process.env["SKEP_WRAP"] = "0";

// These variables change what the CLI does, and a CI service or a developer's shell may have set them. A test that
// needs one sets it.
for (const name of ["CI", "COMPOSE_ENV_FILES", "COMPOSE_PROJECT_NAME", "SSH_CONNECTION"])
  delete process.env[name];
