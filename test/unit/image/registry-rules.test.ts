import assert from "node:assert/strict";
import { chooseProxy } from "../../../src/base/http/choose-proxy.ts";
import { parseChallenge } from "../../../src/image/registry/auth-challenge.ts";

describe("the choice of a proxy", () => {
  const table: { url: string; noProxy: string; want?: string }[] = [
    { url: "https://a.test", noProxy: "", want: "secure:2" },
    { url: "http://a.test", noProxy: "", want: "plain:1" },
    { url: "https://localhost:5000", noProxy: "" },
    { url: "https://[::1]", noProxy: "" },
    { url: "https://a.test", noProxy: "*" },
    { url: "https://b.a.test", noProxy: "x, A.test" },
    { url: "https://ba.test", noProxy: "a.test", want: "secure:2" },
    { url: "https://a.test", noProxy: ".a.test", want: "secure:2" },
    { url: "https://b.a.test", noProxy: "*.a.test" },
    { url: "https://a.test", noProxy: "a.test:443" },
    { url: "https://a.test:5000", noProxy: "a.test:443", want: "secure:2" },
    { url: "https://10.1.2.3:5000", noProxy: "10.0.0.0/8" },
    { url: "https://[fd00::1]:5000", noProxy: "fd00::1" },
  ];
  for (const { url, noProxy, want } of table) {
    it(`is ${want ?? "none"} for ${url} with NO_PROXY="${noProxy}"`, () => {
      const proxies = { httpProxy: "plain:1", httpsProxy: "https://secure:2", noProxy };
      assert.equal(chooseProxy(new URL(url), proxies)?.host, want);
    });
  }
});

describe("several authentication challenges", () => {
  for (const header of [
    'Bearer realm="https://t",service="s", Basic realm="Package API"',
    'Basic realm="a \\"Bearer\\", b", bearer service=s, Realm = https://t',
  ]) {
    it(`yield the token server for ${header}`, () => {
      assert.deepEqual(parseChallenge(header), {
        scheme: "bearer",
        realm: "https://t",
        service: "s",
        scope: "",
      });
    });
  }
});
