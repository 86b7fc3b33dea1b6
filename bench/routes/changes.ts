import { once } from "node:events";
import type { TestDaemon } from "../../test/support/cluster/test-daemon.ts";
import type { TestHost } from "../../test/support/cluster/test-hosts.ts";
import { SiteClient } from "../../test/support/routes/sites.ts";
import { until } from "../../test/support/until.ts";

const routesCount = 1000;
const changesCount = 10;

/** Spreads 1,000 routes over services, and times in ms how long further ones take until they answer by HTTPS. */
export async function timeChanges(
  node: TestDaemon,
  outside: TestHost,
  services: number,
): Promise<number[]> {
  const client = new SiteClient(outside, node);
  // The services have no tasks, so a route that is in force answers 503.
  const inForce = (host: string) => {
    const answers = async () => {
      const [answer] = await once(client.begin(`https://${host}/`).end(), "response");
      const hasCertificate = answer.socket.getPeerCertificate().subject?.CN === host;
      return answer.resume().statusCode === 503 && hasCertificate;
    };
    return until(`the route ${host}`, 120_000, () => answers().catch(() => false), 10);
  };
  const create = async (name: string, hosts: readonly string[]) => {
    const { status, body } = await node.api("POST", "/services/create", {
      Name: name,
      Labels: { "skep.routes": hosts.map((host) => `${host}:8000`).join(";") },
      Mode: { Replicated: { Replicas: 0 } },
      TaskTemplate: { ContainerSpec: { Image: "skep-nginx:1" } },
    });
    if (status !== 201) throw new Error(`cannot create ${name}: ${JSON.stringify(body)}`);
  };
  const hosts = Array.from({ length: routesCount }, (_, index) => `site${index}.test`);
  for (let number = 0; number < services; number += 1) {
    await create(
      `many${number}`,
      hosts.filter((_, index) => index % services === number),
    );
  }
  for (const host of hosts.slice(-services)) await inForce(host);
  const times: number[] = [];
  for (let number = 0; number < changesCount; number += 1) {
    const startMs = performance.now();
    await create(`new${number}`, [`new${number}.test`]);
    await inForce(`new${number}.test`);
    times.push(performance.now() - startMs);
  }
  return times;
}
