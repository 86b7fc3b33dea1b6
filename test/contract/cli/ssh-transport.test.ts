import assert from "node:assert/strict";
import { once } from "node:events";
import { writeFileSync } from "node:fs";
import { type Agent, get } from "node:http";
import type { Socket } from "node:net";
import { join } from "node:path";
import { setImmediate as nextTurn } from "node:timers/promises";
import { RemoteHost } from "../../../src/cli/node/remote-host.ts";
import { sshTransport } from "../../../src/client/connection/ssh-transport.ts";
import { tempFolder } from "../../support/folders.ts";

/** Stands in for ssh and a daemon: it greets as a .bashrc may, and answers at the empty line that ends each request. */
const script = String.raw`#!/bin/sh
printf 'Welcome! This host speaks HTTP/1.1\nand ends no line'
while read -r line; do
  [ "$line" != "$(printf '\r')" ] || printf 'HTTP/1.1 204 No Content\r\n\r\n'
done
`;

describe("the transport by ssh", () => {
  const path = process.env["PATH"];
  const folder = tempFolder("ssh");

  before(() => {
    writeFileSync(join(folder, "ssh"), script, { mode: 0o755 });
    process.env["PATH"] = folder;
  });

  after(() => {
    process.env["PATH"] = path;
  });

  it("sends many requests through one login that greets, and gathers no listeners", async () => {
    const { options } = sshTransport({
      kind: "ssh",
      host: "east.invalid",
      user: undefined,
      port: undefined,
      path: undefined,
    });
    const sockets = new Set<Socket>();
    const listeners = new Set<number>();
    try {
      for (let count = 0; count < 12; count += 1) {
        const [answer] = await once(get(options), "response");
        sockets.add(answer.socket);
        listeners.add(answer.socket.listenerCount("error"));
        await answer.toArray();
        await nextTurn();
      }
    } finally {
      (options.agent as Agent).destroy();
    }
    assert.deepEqual([sockets.size, listeners.size], [1, 1]);
  });

  it("leaves the login's greeting out of a script's output", async () => {
    const ssh =
      '#!/bin/sh\nprintf Welcome; for last; do :; done; PATH=/bin:/usr/bin; eval "$last"\n';
    writeFileSync(join(folder, "ssh"), ssh);
    const unnamed = { user: undefined, port: undefined, path: undefined };
    const host = new RemoteHost({ kind: "ssh", host: "east.invalid", ...unnamed }, "none");
    assert.equal(await host.run("echo text"), "text\n");
    assert.equal(await host.run("cat", Buffer.from("input")), "input");
  });
});
