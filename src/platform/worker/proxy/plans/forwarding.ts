/** A line of the configuration may have 64 words. */
const subnetsPerLine = 50;
/** So many trusted proxies may stand in a row. Behind more, one of them counts as the client. */
const chainMax = 4;

// CGI and its heirs read "_" in a header's name as "-". A regular expression would run once for each header of a request.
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

/** Whether a trusted proxy says that its client has used the other scheme than that of the frontend. */
export const hasOtherScheme = "{ var(txn.other_scheme) -m found }";

export function otherScheme(scheme: Scheme): Scheme {
  return scheme === "http" ? "https" : "http";
}

/** Pure: the lines of a frontend that define the condition `trusted`. */
export function trustLines(subnets: readonly string[]): string[] {
  return Array.from({ length: Math.ceil(subnets.length / subnetsPerLine) }, (_, line) => {
    const start = line * subnetsPerLine;
    return `acl trusted src ${subnets.slice(start, start + subnetsPerLine).join(" ")}`;
  });
}

/** Pure: the rules that tell the task of the client. After them, `src` is the client, also behind trusted proxies. */
export function forwardingRules(scheme: Scheme, hasTrust: boolean): string[] {
  const other = otherScheme(scheme);
  const corrections = [`Proto ${other}`, `Port ${portOf[other]}`].map(
    (header) => `set-header X-Forwarded-${header} if ${hasOtherScheme}`,
  );
  return [
    ...(hasTrust ? [schemeRule(other), ...addressRules()] : []),
    ...forgeableHeaders.map((match) => `del-header ${match}`),
    // After such an upgrade, further requests would reach the task without passing these rules.
    "del-header Upgrade if { req.hdr(upgrade) -i h2c }",
    "add-header X-Forwarded-For %[src]",
    "add-header X-Real-IP %[src]",
    "add-header X-Forwarded-Host %[req.fhdr(host)]",
    `add-header X-Forwarded-Proto ${scheme}`,
    `add-header X-Forwarded-Port ${portOf[scheme]}`,
    ...(hasTrust ? corrections : []),
  ];
}

// Traefik writes the scheme of a websocket.
function schemeRule(other: Scheme): string {
  const names = other === "https" ? "https wss" : "http ws";
  return `set-var(txn.other_scheme) bool(1) if trusted { req.hdr(x-forwarded-proto,-1) -i ${names} }`;
}

/**
 * Each proxy appends its peer to X-Forwarded-For, and the client may have written anything before that. So the list is
 * read from its end, as long as each entry is the address of a trusted proxy.
 */
function addressRules(): string[] {
  const entry = (index: number) => `req.hdr_ip(x-forwarded-for,-${index + 1})`;
  const entries = Array.from({ length: chainMax }, (_, index) => entry(index));
  return entries.map((one, index) => {
    const laterAreAddresses = entries.slice(0, index).map((later) => ` { ${later} -m found }`);
    return `set-src ${one} if trusted${laterAreAddresses.join("")}`;
  });
}
