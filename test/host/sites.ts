import assert from "node:assert/strict";
import type { Machine } from "../support/machine.ts";
import { fetchFrom, type Hosts } from "./hosts.ts";

const master = "cat /run/skep-proxy/*/master";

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
