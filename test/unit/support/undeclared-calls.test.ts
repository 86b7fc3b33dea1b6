import { adviceOnMissingPrograms, undeclaredIn } from "../../support/runner/undeclared-calls.ts";
import { table } from "../../support/tables.ts";

table(
  "undeclaredIn",
  ([file, ...args]: [string, ...string[]]) =>
    undeclaredIn({ file, args, path: "/tmp/own:/usr/bin" }, ["sh", "env", "cat"], (path) =>
      ["/tmp/own/nft", "/usr/bin/jq"].includes(path),
    ),
  {
    "a declared program": [["cat"], undefined],
    "a declared program by its path": [["/bin/cat"], undefined],
    "an installed program": [["jq"], "jq"],
    "a program that is not installed": [["zstd"], "zstd"],
    "a program by its path": [["/usr/sbin/haproxy"], "haproxy"],
    "a stand-in": [["nft"], undefined],
    "a script of the project": [["scripts/install-deps"], undefined],
    "a path in a script": [["sh", "-c", "/bin/cat a|/usr/bin/jq ."], "jq"],
    "a path after env": [["env", "-i", "/usr/bin/jq"], "jq"],
    "a script's own folder": [["sh", "-c", "/tmp/a/bin/jq; ./bin/jq; $a/usr/bin/jq"], undefined],
    "a path that is only read": [["cat", "/usr/bin/jq"], undefined],
  },
);

table(
  "adviceOnMissingPrograms",
  (output: string) => adviceOnMissingPrograms(output).map((line) => line.split(" ")[1]),
  {
    "dash, twice": ["sh: 2: setfacl: not found\nsh: 1: /usr/bin/setfacl: not found", ["setfacl"]],
    bash: ["bash: line 1: mkfs.xfs: command not found", ["mkfs.xfs"]],
    env: ["env: ‘jq’: No such file or directory", ["jq"]],
    nsenter: ["nsenter: failed to execute /usr/sbin/tc: No such file or directory", ["tc"]],
    "the product": ["rejected (cannot run ss: ENOENT)", ["ss"]],
    "another failure": ["service web not found; ENOENT: no such file or directory", []],
  },
);
