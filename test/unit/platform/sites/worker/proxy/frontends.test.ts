import { routesLabel } from "../../../../../../src/api/syntax/service-labels.ts";
import { routesOf } from "../../../../../../src/model/routes/service-routes.ts";
import {
  type FrontendSettings,
  frontendLines,
} from "../../../../../../src/platform/sites/worker/proxy/plans/frontends.ts";
import {
  guardedHosts,
  loginMaps,
  optionFields,
  optionLines,
  withExtras,
} from "../../../../../../src/platform/sites/worker/proxy/plans/route-options.ts";
import { having, partOf, table } from "../../../../../support/tables.ts";

const sockets = [
  { fd: 3, port: 80 },
  { fd: 4, port: 443 },
];
const plain = { sockets, proxyProtocolFrom: [], trustedProxies: [], acmeThumbprint: "" };
const trusting = { trustedProxies: ["10.0.0.0/8"] };

/** The sections that have such a line. */
function sectionsWith([pattern, settings]: [RegExp, Partial<FrontendSettings>?]): string {
  const sections = frontendLines(partOf({ ...plain, ...settings }))
    .join("\n")
    .split(/\n(?=\S)/);
  return sections.flatMap((text) => (pattern.test(text) ? (text.split(/\s/)[1] ?? []) : [])).join();
}

table("the frontends of a proxy", sectionsWith, {
  "take port 80 without TLS": [[/@3"\n/], "http"],
  "take port 443 with TLS": [[/@4" ssl/], "https"],
  "redirect plain requests": [[/redirect location https.*str redirect }\n/], "http"],
  "redirect none without port 443": [[/redirect location/, { sockets: sockets.slice(0, 1) }], ""],
  "believe a trusted proxy that has ended TLS": [[/str redirect } !/, trusting], "http"],
  "believe one that has begun it": [[/str redirect } [^!]/, trusting], "https"],
  "look a host up by their own scheme": [[/map_str\(https.map\)/], "https"],
  "or by that of a trusted proxy": [[/map_str\(https.map\)/, trusting], "http,https"],
  "have no needless rules": [[/expect-proxy|acme-challenge|guards.map/], ""],
  "expect the PROXY protocol of some": [
    [/expect-proxy layer4 if { src ::1 }/, { proxyProtocolFrom: ["::1"] }],
    "http,https",
  ],
  "answer challenges": [[/\.print" if/, { acmeThumbprint: "print" }], "http,https"],
  "guard routes": [[/deny_status 403.*guards.map/, { hasGuards: true }], "http,https"],
  "accept only one host name": [
    [/set-var\(txn.host\) \S+ if { req.fhdr\(host\) -m reg/],
    "http,https",
  ],
  "prefer a host to a wildcard": [[/wildcards.map\) if !{ var\(txn.site\)/], "http,https"],
  "do not share a socket": [[/@3"/], "http"],
});

const extras = {
  logins: [
    { secret: "other", salt: "wrong", users: {} },
    { secret: "users", salt: "right", users: {} },
  ],
  pages: [
    { config: "other", html: "wrong" },
    { config: "page", html: "sorry" },
  ],
  maintenance: [
    { host: "closed.test", page: "", allowed: [] },
    { host: "own.test", page: "soon", allowed: ["::1"] },
  ],
};

table(
  "a route in the proxy",
  (text: string) => {
    const sites = routesOf({ [routesLabel]: text }).map((route) =>
      withExtras(route, partOf({ extras })),
    );
    return {
      ...sites[0],
      fields: sites.flatMap(optionFields).join(":"),
      lines: optionLines(sites).join("\n"),
      guarded: [...guardedHosts(sites)],
      salts: [...loginMaps(sites).salts.values()],
    };
  },
  {
    "has no options by default": [
      "a.test:80;a.test/x:80",
      having({ fields: "", lines: "", guarded: [], salts: [], errorPage: undefined }),
    ],
    "has its own login": [
      "a.test:80,login=users",
      having({ fields: /^right:-:/, lines: /status 401/, guarded: [] }),
    ],
    "admits nobody without its secret": ["a.test:80,login=gone", having({ salts: ["missing"] })],
    "guards a login beside an open path": [
      "a.test/x:80,login=users;a.test:80",
      having({ guarded: ["a.test"], salts: ["right", "-"] }),
    ],
    "guards a rate beside an open path": [
      "a.test/x:80,rate=5/min;a.test:80",
      having({ guarded: ["a.test"] }),
    ],
    "strips its prefix": [
      "a.test/x/y:80,strip",
      having({ fields: /^-:-:\/x\/y:2:/, lines: /field\(4,\/,0\).*X-Forwarded-Prefix/s }),
    ],
    "shows its error page in maintenance": [
      "closed.test:80,error-page=page",
      having({ maintenance: { html: "sorry" }, lines: /-m str \S+ }$/ }),
    ],
    "prefers the page of the maintenance": [
      "own.test:80,error-page=page",
      having({ maintenance: { html: "soon" }, lines: /!{ src ::1 }$/ }),
    ],
    "has a default page for maintenance": [
      "closed.test:80",
      having({ maintenance: { html: /maintenance/i } }),
    ],
  },
);
