import assert from "node:assert/strict";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { invitation } from "../../../src/cli/user/invitation.ts";
import { clusterStateDigest } from "../../../src/platform/backups/manager/repository/schedule.ts";
import { ControlDaemon } from "../../support/cluster/control-daemon.ts";
import { anSshKey, sshKeyOf } from "../../support/fakes/ssh-keys.ts";
import { tempFolder } from "../../support/folders.ts";

const [key, other] = [anSshKey(1), anSshKey(2)];
const base64 = key.slice("ssh-ed25519 ".length);
const rsa = (bytes: number) => sshKeyOf("ssh-rsa", Buffer.from([1, 0, 1]), Buffer.alloc(bytes, 7));
const putty = `---- BEGIN SSH2 PUBLIC KEY ----\r\nComment: "a long \\\r\nname"\r\n${base64.slice(0, 64)}\r\n${base64.slice(64)}\r\n`;

describe("skep user", () => {
  let daemon: ControlDaemon;
  let file: string;

  beforeEach(async () => {
    daemon = await ControlDaemon.start();
    file = join(tempFolder("keys"), "key.pub");
  });
  afterEach(() => daemon.stop());

  const stored = () => daemon.memory.store.view().cluster()?.users?.users;
  const run = (content: string | Buffer, line: string) => {
    writeFileSync(file, content);
    return daemon.skep("user", ...line.split(" ").map((word) => (word === "FILE" ? file : word)));
  };
  const add = "add ci --key FILE read";

  for (const [name, content, want] of [
    ["no name and no line end", key, [key]],
    ["a byte order mark and CRLF", `\uFEFF${key} a@b\r\n`, [key]],
    ["UTF-16", Buffer.from(`\uFEFF${key} a@b\r\n`, "utf16le"), [key]],
    ["a name in Latin-1", Buffer.from(`${key} jürgen`, "latin1"), [key]],
    ["the quotes of echo", `"${key} a@b" \r\n`, [key]],
    ["other blanks", `  ssh-ed25519\u00A0${base64}\tmy laptop `, [key]],
    ["comments and several keys", `# mine\n${key}\n\n${rsa(385)}\n${key}\n`, [key, rsa(385)]],
    ["PuTTY's form", `${putty}---- END SSH2 PUBLIC KEY ----\r\n`, [key]],
  ] as const) {
    it(`reads a key file with ${name}`, async () => {
      assert.equal((await run(content, add)).exitCode, 0);
      assert.deepEqual(
        stored()?.[0]?.keys.map((one) => one.key),
        want,
      );
    });
  }

  for (const [name, content, want, line = add] of [
    [
      "a private key",
      "-----BEGIN OPENSSH PRIVATE KEY-----\nhunter2\n",
      /:1: this is a private key/,
    ],
    [
      "both halves",
      `${key}\n-----BEGIN RSA PRIVATE KEY-----\nhunter2`,
      /:2: this is a private key/,
    ],
    ["PuTTY's private key", "PuTTY-User-Key-File-3: ssh-ed25519\nhunter2", /private key/],
    ["a key in place of its file", "", /not the key itself/, "add ci --key a\nhunter2 read"],
    ["options", `from="10.0.0.1",no-pty ${key}`, /has options/],
    ["a line break in the key's name", `${key} my\nlaptop`, /:2: .*without a line break/],
    ["a line break in the user's name", key, /a name of up to 64/, "add ci\n --key FILE read"],
    ["a wrapped key", `${key.slice(0, 60)}\n${key.slice(60)}`, /cut off/],
    ["a key of another type", `ssh-rsa ${base64}`, /damaged/],
    ["two files that cat has joined", `${key} a@b${other}`, /two keys/],
    ["half of PuTTY's form", putty, /middle of a key/],
    ["a weak key", rsa(129), /2048 bits/],
    ["an empty file", "\n", /has no key/],
    ["a long name", `${key} ${"x".repeat(201)}`, /at most 200/],
    ["a wrong right", key, /\* may only end/, "add ci --key FILE deploy=*-pr"],
  ] as const) {
    it(`refuses ${name}, and sends nothing`, async () => {
      const { exitCode, output, writes } = await run(content, line);
      assert.match(output, want);
      assert.doesNotMatch(output, /hunter2/);
      assert.deepEqual([exitCode !== 0, writes], [true, []]);
    });
  }

  it("changes rights and keys, and each change makes a backup due", async () => {
    for (const [content, line, want] of [
      [`${key} old`, add, /ci +read +SHA256:\S+ old$/],
      [`${key} old`, add, /ci +read +SHA256:\S+ old$/],
      ["", "update ci --grant deploy=a,deploy=b-* --revoke read", /ci +deploy=a, deploy=b-\* /],
      [`${other} new`, "update ci admin --key-add FILE", /ci +admin +\S+ old, \S+ new$/],
      ["", "update ci --key-rm old", /admin +\S+ new$/],
      [`${key} third`, "update ci --key FILE", /admin +\S+ third$/],
      ["", "rm ci", /KEYS$/],
    ] as const) {
      const before = clusterStateDigest(daemon.memory.store.view());
      assert.equal((await run(content, line)).exitCode, 0, line);
      assert.match((await run("", "ls")).output, want);
      assert.notEqual(clusterStateDigest(daemon.memory.store.view()), before);
    }
  });

  it("spells ports and IPv6 as URLs and known_hosts need them", () => {
    const text = invitation("ci", [
      { host: "fd00::1", port: 22, hostKeys: ["a A"] },
      { host: "east", port: 2222, hostKeys: ["b B"] },
    ]);
    assert.ok(text.includes("=ssh://skep-user@[fd00::1],ssh://skep-user@east:2222\n"));
    assert.ok(text.includes("\nfd00::1 a A\n[east]:2222 b B\n"));
  });
});
