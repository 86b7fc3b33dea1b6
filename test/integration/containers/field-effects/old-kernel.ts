import assert from "node:assert/strict";
import { must } from "../../../../src/base/assert.ts";
import { ContainerClient } from "../../../support/networks/container-client.ts";
import type { EffectsHost } from "./effects-host.ts";
import { mountTree } from "./shared-probes.ts";

/** Runs a command under a seccomp filter that answers mount_setattr(2) with ENOSYS, as Linux before 5.12 does. */
const withoutMountSetattr = `
import ctypes, os, struct, sys
steps = [(0x20, 0, 0, 0), (0x15, 0, 1, 442), (0x06, 0, 0, 0x50000 | 38), (0x06, 0, 0, 0x7fff0000)]
code = ctypes.create_string_buffer(b"".join(struct.pack("HBBI", *step) for step in steps))
assert ctypes.CDLL(None).prctl(22, ctypes.c_ulong(2), struct.pack("HP", 4, ctypes.addressof(code))) == 0
os.execvp(sys.argv[1], sys.argv[1:])
`;

export function describeOldKernel(host: EffectsHost): void {
  describe("on a kernel without mount_setattr", () => {
    it("make a bind mount read-only throughout, but promise nothing", async () => {
      const daemon = must(host.cluster.spares[0], "a spare host");
      await daemon.stop();
      await daemon.start(["python3", "-c", withoutMountSetattr]);
      const client = new ContainerClient(daemon);
      const Source = await mountTree(host, "old-tree");
      await client.run("old", { Binds: [`${Source}:/m:ro`] });
      assert.equal(
        await client.sh("old", "touch /m/new /m/below/new; ls /m/below"),
        "touch: /m/new: Read-only file system\ntouch: /m/below/new: Read-only file system\nfile",
      );
      const BindOptions = { ReadOnlyForceRecursive: true };
      const Mounts = [{ Type: "bind", Source, Target: "/m", ReadOnly: true, BindOptions }];
      await assert.rejects(client.run("forced", { Mounts }), /needs Linux 5\.12/);
      await daemon.api("DELETE", "/containers/old?force=1");
    });
  });
}
