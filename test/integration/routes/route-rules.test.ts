import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { must } from "../../../src/base/assert.ts";
import { tryCommand } from "../../../src/base/command.ts";
import { createHosts, type TestNetwork } from "../../support/cluster/test-hosts.ts";
import { haproxyVersions } from "../../support/routes/haproxy-programs.ts";
import { type PlainProxy, startPlainProxy } from "../../support/routes/plain-proxy.ts";

const html = '<p>ü "$HOME" %[src] \\n \' # }\n'.padEnd(14 * 1024 - 1, "%");
const digest = createHash("sha256")
  .update(`${btoa("a:b")}:salt`)
  .digest("hex")
  .toUpperCase();
const extras = {
  logins: [{ secret: "staff", salt: "salt", users: { [digest]: "a" } }],
  pages: [{ config: "page", html }],
  maintenance: [{ host: "closed.test", page: html, allowed: ["2001:db8::/32"] }],
};
const routes =
  "a.test,redirect=b.test,http2=on;a.test/x,strip,login=staff,hsts,redirect=b.test;dead.test:1,error-page=page,http2=on;closed.test:1,hsts=preload,http2=on;open.test:1";

for (const version of haproxyVersions) {
  describe(`the options of routes on HAProxy ${version}`, function () {
    this.timeout(300_000);
    let network: TestNetwork;
    let proxy: PlainProxy;

    before(async () => {
      network = await createHosts(1);
      proxy = await startPlainProxy(must(network.hosts[0], "a host"), { version, routes, extras });
    });

    after(async () => {
      await proxy?.stop();
      await network?.destroy();
    });

    async function curl(name: string, ...flags: string[]): Promise<string> {
      const target = ["--noproxy", "*", "--connect-to", `::127.0.0.1:${proxy.ports.https}`];
      return (await tryCommand("curl", ["-ski", "-m60", ...target, ...flags, `https://${name}`]))
        .stdout;
    }

    for (const flags of [["--http1.1"], ["--http2"], ["--http2", "-dx"]]) {
      it(`hold with ${flags.join(" ")}`, async () => {
        assert.match(await curl("a.test/x", "-ua:c", ...flags), /^\S+ 401 .*max-age=31536000\r/s);
        assert.match(await curl("a.test/X", ...flags), /^\S+ 401 /);
        for (const rest of ["/", "/y/?z"]) {
          const answer = await curl(`a.test/x${rest}`, "-ua:b", ...flags);
          assert.ok(answer.includes(`location: https://b.test${rest}\r`), answer);
        }
        for (const host of ["dead.test", "closed.test"]) {
          const [head = "", body] = (await curl(host, ...flags)).split("\r\n\r\n");
          assert.match(head, /^\S+ 503 .*text\/html/s);
          assert.equal(body, html);
        }
      });
    }

    it("give another site a login without a reload", async () => {
      await proxy.change(`${routes},login=staff`);
      assert.match(await curl("open.test"), /^\S+ 401 /);
    });
  });
}
