import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { must } from "../../src/base/assert.ts";
import { skep, tasksOf } from "../../test/support/cluster/test-cluster.ts";
import type { TestDaemon } from "../../test/support/cluster/test-daemon.ts";
import type { TestHost } from "../../test/support/cluster/test-hosts.ts";
import type { TestImageOptions } from "../../test/support/images/test-image.ts";
import { SiteClient } from "../../test/support/routes/sites.ts";

export const site = "shop.test";
/** Its path /api is stripped, and has HSTS and a login. */
export const staging = { host: "staging.test", user: "tester", password: "secret" };

const config = `daemon off;
master_process off;
pid /tmp/nginx.pid;
user root root;
events {}
http {
  access_log off;
  keepalive_requests 100000000;
  ${["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map((kind) => `${kind}_temp_path /tmp;`).join(" ")}
  server { listen 8000; return 200 "hello\\n"; }
}
`;

/** The tasks get this machine's nginx by mounts. */
export const nginxImage: TestImageOptions = {
  tag: "skep-nginx:1",
  cmd: ["/nginx", "-e", "stderr", "-c", "/nginx.conf"],
  files: { "nginx.conf": config },
};

/** Creates the routed service, and a hosts file for the clients. Resolves with the task's address and port. */
export async function startSite(node: TestDaemon, outside: TestHost): Promise<string> {
  const libraries = ["/lib", "/lib64", "/usr/lib"].filter((path) => existsSync(path));
  const mounts = [["/usr/sbin/nginx", "/nginx"], ...libraries.map((path) => [path, path])].map(
    ([source, target]) => `--mount=type=bind,readonly,source=${source},target=${target}`,
  );
  const route = `--route=${site}:8000,http=serve`;
  await skep(node, "service", "create", "-d", "--name=web", ...mounts, route, "skep-nginx:1");
  await new SiteClient(outside, node).until(`https://${site}/`);
  writeFileSync(join(outside.stateDir, "hosts"), `${node.host.ip} ${site} ${staging.host}\n`);
  const [task] = await tasksOf(node, "web");
  const address = must(task?.NetworksAttachments?.[0]?.Addresses?.[0], "the task's address");
  return `${address.split("/")[0]}:8000`;
}

export async function addStagingRoute(node: TestDaemon, outside: TestHost): Promise<void> {
  const file = join(outside.stateDir, "users");
  writeFileSync(file, `${staging.user}:${staging.password}\n`);
  await skep(node, "secret", "create", "users", file);
  const route = `${staging.host}/api:8000,http=serve,strip,hsts,login=users`;
  await skep(node, "service", "update", "-d", `--route-add=${route}`, "web");
  await new SiteClient(outside, node).until(`https://${staging.host}/api`, 401);
}
