import type { CertificateAssignment } from "../../../../../gen/skep/CertificateAssignment.ts";
import { atMostOnceGlobals, atMostOnceServerSuffix } from "./at-most-once.ts";
import { compressionLines } from "./compression.ts";
import { type FrontendSettings, frontendLines } from "./frontends.ts";
import {
  checkDefaults,
  checkGlobal,
  checkServerOptions,
  serverStateFile,
  serverStateLines,
  stickyCheckLine,
} from "./health-checks.ts";
import { keyOfText, pageResponse } from "./pages.ts";
import { openRequestLine, requestLogGlobal } from "./request-log.ts";
import {
  type LoadedBackend,
  mapNames,
  type RuntimeConfig,
  type SiteCertificate,
} from "./runtime-config.ts";
import { sampleBackendLine } from "./samples.ts";
import type { Backend, Server } from "./sites.ts";

export const configFile = "haproxy.cfg";

/**
 * The certificate for clients that send no SNI name, or a name without a certificate. Must be first in the crt-list.
 */
export const placeholderFile = "placeholder.pem";

/**
 * HAProxy closes half of the idle connections to a task at this interval. Draining relies on that, because a stopping
 * task treats every proxy connection as an in-flight request.
 */
export const idleOption = "pool-purge-delay 250ms";

/** The HTTP/2 flow control window for uploads. It is larger than the TCP window, and costs no memory. */
const uploadWindowBytes = 16 * 2 ** 20;

const globalLines = [
  "master-worker no-exit-on-failure",
  // An old worker lives until its connections close, but is terminated after this many reloads.
  "mworker-max-reloads 50",
  // Allows about 32,000 connections. Further ones queue in the kernel.
  "fd-hard-limit 65536",
  "ssl-default-bind-options ssl-min-ver TLSv1.2",
  "ssl-default-bind-ciphers ECDHE+AESGCM:ECDHE+CHACHA20",
  "ssl-load-extra-files none",
  requestLogGlobal,
  checkGlobal,
  ...atMostOnceGlobals,
  ".if version_atleast(2.8)",
  `tune.h2.fe.initial-window-size ${uploadWindowBytes}`,
  ".else",
  `tune.h2.initial-window-size ${uploadWindowBytes}`,
  ".endif",
];

const everyBackend = [openRequestLine, sampleBackendLine];

const defaultLines = [
  "mode http",
  "balance roundrobin",
  // Retry only requests that were never sent, so that none runs twice.
  "retry-on conn-failure",
  "retries 5",
  "option redispatch 1",
  `default-server ${idleOption}`,
  ...checkDefaults,
  // Close the connection to the task when the client disconnects.
  "option abortonclose",
  "timeout connect 1s",
  "timeout http-request 30s",
  // For earlier versions of HAProxy, see `HandshakeSweeper`.
  ".if version_atleast(2.9)",
  "timeout client-hs 30s",
  ".endif",
  "timeout http-keep-alive 2m",
  "timeout client 1h",
  "timeout server 1h",
  "timeout tunnel 24h",
  "timeout client-fin 30s",
  // TCP keepalives detect dead peers long before the timeouts above.
  "option tcpka",
  "clitcpka-idle 60s",
  "srvtcpka-idle 10s",
  "srvtcpka-intvl 5s",
  "srvtcpka-cnt 3",
  "option idle-close-on-response",
  // Without this, the kernel holds back each piece of a streamed body for 200 ms.
  "option http-no-delay",
  'http-error status 503 content-type text/plain string "This site has no running task at the moment.\\n"',
];

/** The static part of the configuration, without backends, maps and certificates. Changing it requires a reload. */
export function planHead(settings: FrontendSettings): string {
  return [
    "defaults",
    ...defaultLines.map(indented),
    ...frontendLines(settings),
    "global",
    ...[...globalLines, ...headerLines(settings.headerBytesMax)].map(indented),
  ].join("\n");
}

/** All configuration files for a new worker, by file name. `socket` is the worker's command socket. */
export function planFiles(
  head: string,
  content: RuntimeConfig,
  socket: string,
): Map<string, string> {
  const certificates = [...content.certificates.values()];
  const config = [
    head,
    indented(`stats socket unix@${socket} mode 600 level admin`),
    ...[...content.backends].flatMap(([name, backend]) => backendLines(name, backend)),
    ...content.spares.flatMap((name) => [`backend ${name}`, ...everyBackend.map(indented)]),
  ];
  const text = (lines: readonly string[]) => lines.map((line) => `${line}\n`).join("");
  return new Map([
    [configFile, text(config)],
    [serverStateFile, text(serverStateLines(content.backends))],
    ["certificates", text([`${placeholderFile} !*`, ...certificates.map(certificateLine)])],
    ...certificates.map(
      (certificate) => [certificateFile(certificate.id), pemOf(certificate)] as const,
    ),
    ...mapNames.map(
      (name) =>
        [`${name}.map`, text([...content.maps[name]].map((entry) => entry.join(" ")))] as const,
    ),
  ]);
}

export function serverText({ isHttp2 }: Backend, { target, weight }: Server): string {
  return `${target} weight ${weight}${isHttp2 ? " proto h2" : ""}`;
}

/** Uses a hash, because a host name can be too long for a file name. */
export function certificateFile(host: string): string {
  return `${keyOfText(host)}.pem`;
}

export function certificateLine({ id, alpn }: SiteCertificate): string {
  return `${certificateFile(id)}${alpn ? ` [alpn ${alpn}]` : ""} ${id}`;
}

/** Joins chain and key without empty lines, which would terminate the payload of a runtime command. */
export function pemOf({ chain, key }: CertificateAssignment): string {
  return `${chain}\n${key}\n`.replace(/\s*\n/g, "\n").trimStart();
}

/** The buffer must fit all headers of a message, 8 bytes of overhead per header, and the headers the proxy adds. */
function headerLines(bytes: number): string[] {
  if (bytes === 0) return []; // Not configured: use HAProxy's defaults.
  const count = Math.ceil(bytes / 128); // Allow one header per 128 bytes.
  return [`tune.bufsize ${bytes + 8 * count + 2048}`, `tune.http.maxhdr ${count}`];
}

function backendLines(name: string, backend: LoadedBackend): string[] {
  // The cookie value is derived from the key and the server's address, so it is the same on all nodes. The key's part
  // after "/" (error page and compression) is left out, so that changing those options keeps sessions.
  const digest = keyOfText(backend.key.replace(/\/.*/, ""));
  const sticky = [
    `cookie skep_${digest.slice(0, 8)} insert indirect nocache httponly dynamic attr SameSite=Lax`,
    `dynamic-cookie-key ${digest}`,
    stickyCheckLine,
  ];
  const servers = [...backend.servers].map(
    ([server, state]) =>
      `server ${server} ${serverText(backend, state)} ${checkServerOptions} ${atMostOnceServerSuffix}`,
  );
  const page = backend.errorPage ? [`http-error ${pageResponse(backend.errorPage)}`] : [];
  return [
    `backend ${name}`,
    ...(backend.compresses ? compressionLines.map(indented) : []),
    ...[...(backend.isSticky ? sticky : []), ...page, ...servers, ...everyBackend].map(indented),
  ];
}

function indented(line: string): string {
  return `  ${line}`;
}
