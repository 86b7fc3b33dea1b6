import assert from "node:assert/strict";
import { parseReplacedBinaries } from "../../../../../../src/platform/sites/worker/proxy/haproxy/replaced-code.ts";

describe("the replaced code of a process", () => {
  it("is its program and its libraries, but no memory and no temporary file", () => {
    const replaced = ["/usr/sbin/haproxy", "/usr/lib/libssl.so.3", "/usr/lib/libc.so.6.dpkg-new"];
    const deleted = [...replaced, "/tmp/#123", "/memfd:sljit"].map((path) => `${path} (deleted)`);
    const maps = ["", "/usr/lib/libm.so.6", ...deleted].map(
      (name) => `7f00-7f01 r-xp 00001000 fe:01 42    ${name}\n`,
    );
    assert.deepEqual(parseReplacedBinaries(maps.join("")), replaced);
  });
});
