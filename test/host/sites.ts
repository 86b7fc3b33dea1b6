import assert from "node:assert/strict";
import type { Machine } from "../support/machines/machine.ts";
import { fetchFrom, type Hosts } from "./hosts.ts";

const master = "cat /run/skep-proxy/*/master";
/** It serves one connection: a GET gets the number of POSTs so far, and a POST ends it without an answer. */
const closingServer = String.raw`touch /posts
while read -r method rest; do case $method in
  GET) printf "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\n%s\n" $(wc -l </posts) ;;
  POST) echo >>/posts; exit ;;
esac; done`;

/** Needs a cluster. The first host has ufw by now. `checkSitesAfterRestart` removes the service. */
export function checkSites(hosts: () => Hosts): () => string {
  let before = "";
  it("serves a route by HTTPS on both hosts, without Debian's own HAProxy service", async () => {
    const { debian12, debian13 } = hosts();
    await debian12.run(`set -e
      if command -v ufw; then ufw allow 80,443/tcp; fi
      skep service create -d --no-resolve-image --name site --mode global --route site.test:80 nginx:1.27
      until skep swarm site-ca >/tmp/sites.pem; do sleep 2; done`);
    await fetchSite(debian12);
    const redirect = "-w '%{redirect_url}' --connect-to ::host1: http://site.test/a";
    assert.equal(await fetchFrom(debian13, redirect), "https://site.test/a");
    // The machines had HAProxy before they got Skep, so its service has to start again, as it would at an installation.
    const service = "systemctl restart haproxy; systemctl is-active haproxy; true";
    for (const output of await Promise.all([debian12.run(service), debian13.run(service)])) {
      assert.equal(output.trim(), "inactive");
    }
    before = await debian12.run(master);
  });
  it("runs a POST once on Debian 13 if its task closes, and answers TLS without a name", async () => {
    const { debian12, debian13 } = hosts();
    await debian12.run(`skep service create -d --no-resolve-image --name once --route once.test:80 \\
      --stop-signal KILL --env SERVE='${closingServer}' --entrypoint sh nginx:1.27 -c 'echo "$SERVE" >/serve; nc -ll -p 80 -e sh /serve'`);
    const site = "-k --connect-to ::host2: https://once.test/";
    assert.equal(await fetchFrom(debian13, `--fail ${site}`), "0\n");
    for (const protocol of ["--http1.1", "--http2"]) {
      const request = `-sS -o /dev/null -w '%{http_code} ' ${protocol} ${site}`;
      assert.equal(await debian13.run(`curl ${request} --next -d a=1 ${request}`), "200 502 ");
    }
    assert.equal(
      await fetchFrom(debian13, "--fail -k -H 'Host: once.test' https://127.0.0.1/"),
      "2\n",
    );
    await debian12.run("skep service rm once");
  });
  return () => before;
}

/** Needs a restart of the first host's daemon since `checkSites`. */
export function checkSitesAfterRestart(hosts: () => Hosts, before: () => string): void {
  it("has kept the proxy running, and ends it with the last route", async () => {
    const { debian12, debian13 } = hosts();
    await fetchSite(debian12);
    assert.equal(await debian12.run(master), before());
    await debian12.run("until skep service rm site; do sleep 2; done");
    const ended = "while pgrep -x haproxy; do sleep 2; done";
    await Promise.all([debian12.run(ended), debian13.run(ended)]);
  });
}

async function fetchSite(from: Machine): Promise<void> {
  for (const host of ["host1", "host2"]) {
    const request = `--fail --cacert /tmp/sites.pem --connect-to ::${host}: https://site.test/`;
    assert.equal(await fetchFrom(from, request), "1.27\n", host);
  }
}
