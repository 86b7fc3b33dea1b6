import { spawn } from "node:child_process";
import { createHash } from "node:crypto";
import { closeSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { must } from "../../src/base/assert.ts";
import { listenOn, socketInNamespace } from "../../src/base/kernel/namespace-socket.ts";
import { OutsideCa } from "../../test/support/certificates/site-certificates.ts";
import type { TestDaemon } from "../../test/support/cluster/test-daemon.ts";
import { condaProgram } from "../../test/support/programs/conda-program.ts";
import { proxyPids } from "../../test/support/routes/sites.ts";
import { until } from "../../test/support/until.ts";
import { site, staging } from "./site.ts";

export interface Contender {
  readonly name: string;
  readonly ports: { readonly http: number; readonly https: number };
  pids(): readonly number[];
  stop(): void;
}

const byHand = (pem: string, task: string) => `global
  fd-hard-limit 65536
defaults
  mode http
  timeout connect 5s
  timeout client 1m
  timeout server 1m
frontend sites
  bind fd@3
  bind fd@4 ssl crt ${pem} alpn h2,http/1.1
  http-request del-header Forwarded
  http-request set-header X-Forwarded-For %[src]
  http-request set-header X-Real-IP %[src]
  http-request set-header X-Forwarded-Host %[req.hdr(host)]
  http-request set-header X-Forwarded-Port %[dst_port]
  http-request set-header X-Forwarded-Proto %[ssl_fc,iif(https,http)]
  use_backend web if { req.hdr(host),field(1,:) -i ${site} }
  use_backend staging if { req.hdr(host),field(1,:) -i ${staging.host} } { path_beg /api/ }
backend web
  server task ${task}
backend staging
  http-request auth unless { http_auth(users) }
  http-request set-path %[path,bytes(4)]
  http-response set-header Strict-Transport-Security max-age=31536000 if { ssl_fc }
  server task ${task}
userlist users
  user ${staging.user} insecure-password ${staging.password}
`;

const forTraefik = (pem: string, task: string) => {
  const router = { rule: `Host(\`${site}\`)`, service: "web" };
  // It is the fastest hash that Traefik takes.
  const hash = createHash("sha1").update(staging.password).digest("base64");
  const middlewares = {
    login: { basicAuth: { users: [`${staging.user}:{SHA}${hash}`] } },
    strip: { stripPrefix: { prefixes: ["/api"] } },
    hsts: { headers: { stsSeconds: 31_536_000 } },
  };
  const rule = `Host(\`${staging.host}\`) && PathPrefix(\`/api\`)`;
  const withOptions = { ...router, rule, middlewares: Object.keys(middlewares) };
  const routers = {
    plainStaging: { ...withOptions, entryPoints: ["http"] },
    secureStaging: { ...withOptions, entryPoints: ["https"], tls: {} },
    plain: { ...router, entryPoints: ["http"] },
    secure: { ...router, entryPoints: ["https"], tls: {} },
  };
  const services = { web: { loadBalancer: { servers: [{ url: `http://${task}` }] } } };
  const certificates = [{ certFile: pem, keyFile: pem }];
  return JSON.stringify({ http: { routers, middlewares, services }, tls: { certificates } });
};

/** Skep's proxy, and two others that have the same way to the task. Traefik is left out without micromamba. */
export async function startProxies(node: TestDaemon, task: string): Promise<Contender[]> {
  const file = (name: string, text: string): string => {
    writeFileSync(join(node.host.stateDir, name), text);
    return join(node.host.stateDir, name);
  };
  const pem = file(
    "site.pem",
    Object.values(new OutsideCa().issue({ names: [site, staging.host] })).join(""),
  );
  const traefik = await condaProgram("traefik=3.7.1", "traefik");
  const proxies = [
    { name: "Skep", ports: { http: 80, https: 443 }, pids: () => proxyPids(node), stop() {} },
    await launch(node, "HAProxy by hand", 8080, [
      "haproxy",
      "-f",
      file("hand.cfg", byHand(pem, task)),
    ]),
  ];
  if (traefik === undefined) return proxies;
  const command = [
    ...[traefik, "--global.checknewversion=false", "--global.sendanonymoususage=false"],
    ...["--entrypoints.http.address=:8090", "--entrypoints.https.address=:8091"],
    `--providers.file.filename=${file("traefik.yml", forTraefik(pem, task))}`,
  ];
  return [...proxies, await launch(node, "Traefik", 8090, command)];
}

/** The proportional set size, which counts the pages that processes share once. */
export function memoryMb(proxy: Contender): number {
  const kib = (pid: number) =>
    Number(/^Pss: +(\d+)/m.exec(readFileSync(`/proc/${pid}/smaps_rollup`, "utf8"))?.[1]);
  return (proxy.pids().reduce((sum, pid) => sum + kib(pid), 0) * 1024) / 1e6;
}

// Like Skep's, it runs in the ingress network and inherits sockets of the host. Traefik takes those as from systemd.
async function launch(
  node: TestDaemon,
  name: string,
  port: number,
  command: string[],
): Promise<Contender> {
  const ports = { http: port, https: port + 1 };
  const sockets = Object.values(ports).map((one) => {
    const fd = socketInNamespace(`/run/netns/${node.host.name}`, "tcp", 4);
    listenOn(fd, "0.0.0.0", one);
    return fd;
  });
  const ingress = `--net=/proc/${proxyPids(node)[0]}/ns/net`;
  const script =
    'LISTEN_PID=$$ LISTEN_FDS=2 LISTEN_FDNAMES=http:https exec setpriv --pdeathsig KILL "$@"';
  const child = spawn("nsenter", [ingress, "sh", "-c", script, "-", ...command], {
    stdio: ["ignore", "ignore", "inherit", ...sockets],
    env: { PATH: process.env["PATH"] },
  });
  child.unref();
  for (const fd of sockets) closeSync(fd);
  const curl = [
    "curl",
    "-fsm5",
    "--noproxy",
    "*",
    "-H",
    `Host: ${site}`,
    `http://127.0.0.1:${port}/`,
  ];
  await until(`an answer of ${name}`, 60_000, () => node.host.exec(curl).catch(() => ""), 200);
  return { name, ports, pids: () => [must(child.pid, "a process")], stop: () => void child.kill() };
}
