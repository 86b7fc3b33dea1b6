/** HAProxy allows at most 64 words per configuration line. */
const subnetsPerLine = 50;
/** The longest supported chain of trusted proxies. In a longer chain, one of the proxies is taken for the client. */
const chainMax = 4;

// CGI-style servers treat "_" in a header name as "-". The variants are listed because a regex would run per header.
const forgeableHeaders = [
  "forwarded",
  "x-forwarded -m beg",
  "x_forwarded -m beg",
  "x-real-ip",
  "x-real_ip",
  "x_real-ip",
  "x_real_ip",
];

export type Scheme = "http" | "https";

export const portOf = { http: 80, https: 443 } as const;

/** Whether a trusted proxy reports that its client used a different scheme than this frontend's. */
export const hasOtherScheme = "{ var(txn.other_scheme) -m found }";

export function otherScheme(scheme: Scheme): Scheme {
  return scheme === "http" ? "https" : "http";
}

/** The frontend lines that define the ACL `trusted`. */
export function trustLines(subnets: readonly string[]): string[] {
  return Array.from({ length: Math.ceil(subnets.length / subnetsPerLine) }, (_, line) => {
    const start = line * subnetsPerLine;
    return `acl trusted src ${subnets.slice(start, start + subnetsPerLine).join(" ")}`;
  });
}

/** The rules that set the X-Forwarded-* headers. After them, `src` is the real client, even behind trusted proxies. */
export function forwardingRules(scheme: Scheme, hasTrust: boolean): string[] {
  const other = otherScheme(scheme);
  const corrections = [`Proto ${other}`, `Port ${portOf[other]}`].map(
    (header) => `set-header X-Forwarded-${header} if ${hasOtherScheme}`,
  );
  return [
    ...(hasTrust ? [schemeRule(other), ...addressRules()] : []),
    ...forgeableHeaders.map((match) => `del-header ${match}`),
    // After an h2c upgrade, further requests would reach the task without passing these rules.
    "del-header Upgrade if { req.hdr(upgrade) -i h2c }",
    "add-header X-Forwarded-For %[src]",
    "add-header X-Real-IP %[src]",
    "add-header X-Forwarded-Host %[req.fhdr(host)]",
    `add-header X-Forwarded-Proto ${scheme}`,
    `add-header X-Forwarded-Port ${portOf[scheme]}`,
    ...(hasTrust ? corrections : []),
  ];
}

// For websockets, Traefik sets X-Forwarded-Proto to "ws" or "wss".
function schemeRule(other: Scheme): string {
  const names = other === "https" ? "https wss" : "http ws";
  return `set-var(txn.other_scheme) bool(1) if trusted { req.hdr(x-forwarded-proto,-1) -i ${names} }`;
}

/**
 * Each proxy appends its peer to X-Forwarded-For, and anything earlier may be forged by the client. So the list is read
 * from right to left, for as long as each entry is a trusted proxy.
 */
function addressRules(): string[] {
  const entry = (index: number) => `req.hdr_ip(x-forwarded-for,-${index + 1})`;
  const entries = Array.from({ length: chainMax }, (_, index) => entry(index));
  return entries.map((address, index) => {
    const laterAreAddresses = entries.slice(0, index).map((later) => ` { ${later} -m found }`);
    return `set-src ${address} if trusted${laterAreAddresses.join("")}`;
  });
}
