import assert from "node:assert/strict";
import { preferUpstreamResolvers } from "../../../../../../src/platform/sites/manager/certificates/dns/host-resolvers.ts";

describe("the name servers that check a site's name", () => {
  const uplinks =
    "# resolved\nnameserver fe80::1%2\nnameserver 192.0.2.1\nnameserver 2001:db8::1\nsearch .\n";
  for (const [title, servers, text, want] of [
    [
      "are those behind systemd-resolved",
      ["127.0.0.53"],
      uplinks,
      ["192.0.2.1", "2001:db8::1", "127.0.0.53"],
    ],
    ["are the stub if it has none", ["127.0.0.53"], "", ["127.0.0.53"]],
    ["stay if the host does not use the stub", ["192.0.2.9"], uplinks, ["192.0.2.9"]],
  ] as const) {
    it(title, () => assert.deepEqual(preferUpstreamResolvers(servers, text), want));
  }
});
