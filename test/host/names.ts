import assert from "node:assert/strict";
import type { Machine } from "../support/machines/machine.ts";
import { awaitDaemon } from "../support/machines/stock-machines.ts";
import { dockerCli } from "./hosts.ts";
import { slowMs } from "./laptop.ts";

const install = `apt-get update -q
  DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends /media/payload/skep.deb`;
const lookups = `for i in $(seq 3000); do
  if nslookup -type=a asker. >/dev/null; then echo ok; else echo failed; fi; sleep 0.5
done >/out/results`;

/** Needs a host without Skep, and leaves it so. It depends on no other check. */
export function checkNames(machine: () => Machine): void {
  it("resolves names during systemctl stop and a package upgrade, until the purge", async function () {
    this.timeout(3 * slowMs);
    const run = (script: string) => machine().run(`set -e\n${script}`, slowMs);
    const moreLookups = `goal=$(($(wc -l </tmp/names/results) + 20))
      until [ "$(wc -l </tmp/names/results)" -ge $goal ]; do sleep 1; done`;
    await run(`${install}
      ${awaitDaemon}
      skep image load -i /media/payload/nginx:1.27.tar
      mkdir -p /tmp/names; touch /tmp/names/results
      ${dockerCli} network create names
      ${dockerCli} run -d --name asker --network names -v /tmp/names:/out --entrypoint sh nginx:1.27 -c '${lookups}'`);
    const resolver = () => run("pgrep -x skep-dns");
    const first = await resolver();
    await run(`systemctl stop skepd; ${moreLookups}; systemctl start skepd; ${awaitDaemon}`);
    assert.equal(await resolver(), first);
    await run(`dpkg --install /media/payload/skep.deb; ${awaitDaemon}
      while [ -e /proc/${first.trim()} ]; do sleep 1; done; ${moreLookups}`);
    assert.match(await resolver(), /^\d+\n$/);
    await run(`dpkg --remove skep; ${moreLookups}`);
    assert.equal(await run("sort -u /tmp/names/results"), "ok\n");
    await run("dpkg --purge skep; rm -r /tmp/names; sleep 2");
    assert.equal(await run("pgrep -x skep-dns || true"), "");
  });
}
