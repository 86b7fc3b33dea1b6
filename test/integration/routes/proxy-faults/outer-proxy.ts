import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { OutsideCa } from "../../../support/certificates/site-certificates.ts";
import type { PlainProxy } from "../../../support/routes/plain-proxy.ts";
import { until } from "../../../support/until.ts";

/** The address from which it connects. */
export const outerAddress = "127.0.0.2";

/**
 * Starts nginx as a balancer that ends TLS, on the same port numbers as `inner` at `outerAddress`. The header X-Inner
 * chooses the scheme by which it passes a request on. By TLS it names no host, as is its default.
 */
export async function startOuterProxy(
  folder: string,
  { ports }: PlainProxy,
): Promise<() => Promise<unknown>> {
  const config = `daemon off; master_process off; pid nginx.pid; events {}
http {
  access_log off;
  ${["client_body", "proxy", "fastcgi", "uwsgi", "scgi"].map((kind) => `${kind}_temp_path temp;`).join(" ")}
  upstream http { server 127.0.0.1:${ports.http}; keepalive 1; }
  upstream https { server 127.0.0.1:${ports.https}; keepalive 1; }
  server {
    listen ${outerAddress}:${ports.http};
    listen ${outerAddress}:${ports.https} ssl http2;
    ssl_certificate outer.pem;
    ssl_certificate_key outer.pem;
    location / {
      proxy_pass $http_x_inner://$http_x_inner;
      proxy_bind ${outerAddress};
      proxy_http_version 1.1;
      proxy_set_header Connection "";
      proxy_set_header Host $host;
      proxy_set_header X-Forwarded-For $proxy_add_x_forwarded_for;
      proxy_set_header X-Forwarded-Proto $scheme;
    }
  }
}`;
  const { cert, key } = new OutsideCa().issue({ names: ["outer.test"] });
  writeFileSync(join(folder, "outer.pem"), cert + key);
  writeFileSync(join(folder, "nginx.conf"), config);
  const nginx = ["/usr/sbin/nginx", "-e", "stderr", "-p", folder, "-c", "nginx.conf"];
  const child = spawn("setpriv", ["--pdeathsig=KILL", ...nginx], {
    stdio: ["ignore", "ignore", "inherit"],
  });
  const ended = once(child, "exit");
  await until("nginx", 60_000, () => existsSync(join(folder, "nginx.pid")));
  return () => {
    child.kill();
    return ended;
  };
}
