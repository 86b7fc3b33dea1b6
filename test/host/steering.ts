import assert from "node:assert/strict";
import { dockerCli, type Hosts } from "./hosts.ts";

/** Needs the service "web", and leaves it as it was. */
export function checkSteering(hosts: () => Hosts): void {
  it("serves the console, and judges the service's load for autoscaling", async () => {
    const output = await hosts().debian12.run(`set -e
      skep dashboard >/tmp/console </dev/null &
      ${dockerCli} service update -d --label-add skep.autoscale=min=3,max=5,cpu=70 web
      until address=$(grep -o 'http://[^#]*' /tmp/console); do sleep 0.5; done
      curl -fsS --compressed "$address"
      kill $!
      until skep service ps web 2>&1 | grep 'cpu is'; do sleep 1; done
      ${dockerCli} service update -d --label-rm skep.autoscale web`);
    assert.match(output, /<title>Skep/);
    assert.match(output, /cpu is [\d.]+% of/);
  });

  it("resolves the service's name in its tasks, and leaves their port 53 free", async () => {
    const script = `${dockerCli} exec $(${dockerCli} ps -q -f name=web | head -1) sh -c 'nslookup -type=a web.; cat /proc/net/udp'`;
    const { debian12, debian13 } = hosts();
    for (const output of await Promise.all([debian12.run(script), debian13.run(script)])) {
      assert.match(output, /^Address: 10\./m);
      assert.doesNotMatch(output, /:0035 /);
    }
  });
}
