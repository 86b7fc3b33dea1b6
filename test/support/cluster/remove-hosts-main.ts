import { removeLeftovers } from "./test-hosts.ts";

// Removes the test hosts of the process whose id is the argument. It has ended, but may still be a zombie.

await removeLeftovers(process.argv[2]);
