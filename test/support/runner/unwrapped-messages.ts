// Mocha loads this before the tests, whose patterns must not depend on where the length of a name breaks a message.
// test/contract/cli/messages.test.ts tests the layout.
process.env["SKEP_WRAP"] = "0";
