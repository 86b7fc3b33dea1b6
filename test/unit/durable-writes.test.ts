import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { projectRoot } from "../support/cluster/test-daemon.ts";

/** The files of src/ that write or rename without base/atomic-file.ts, by the reason why a power cut does no harm. */
const exceptions: Readonly<Record<string, string>> = {
  "it is that module": "base/atomic-file",
  "they write to the kernel, a pipe or a device": `
    base/kernel/linux base/kernel/oom-protection base/kernel/pinned-namespace cli/output/output-file
    network/kernel/commands network/kernel/conntrack overlay/tunnel/prerequisites runtime/cgroups/system-reserve
    network/kernel/neighbour-limits runtime/container-runtime runtime/freezer/freeze-cgroup runtime/cgroups/probe-cgroup`,
  "the files end with the boot, or are written again for each run": `
    daemon/api/api-sockets daemon/api/commit-pauses runtime/container/create-container runtime/exec/exec
    dns/process/snapshot-file
    runtime/freezer/thaw-guard runtime/reusable-containers runtime/step-runner runtime/userns/idmapped-mounts
    platform/storage/worker/project-files/file-mounts platform/sites/worker/proxy/driver platform/sites/worker/proxy/haproxy/folder platform/sites/worker/proxy/haproxy/master
    worker/volumes/subpath builder/context/cached-context builder/files/digest-cache runtime/debug/mount-tools
    platform/backups/worker/baseline platform/backups/worker/baselines platform/backups/worker/pre-upload
    platform/backups/worker/placeholders`,
  "the files are temporary, or their content does not matter": `
    platform/backups/restic/runner builder/files/download builder/files/external-sources builder/run/mount-points
    cli/dashboard/open-browser cli/logs/sort-lines daemon/cluster/start-reserve platform/storage/worker/manifest/hard-links
    platform/backups/daemon/saved-images/image-archive image/image-index runtime/rootfs/standard-files worker/pressure/probe-disk
    platform/backups/worker/restore-snapshot platform/storage/worker/manifest/manifest-thread`,
  "they write drafts or trees, which are synced before they count": `
    builder/cache/cache-mounts builder/files/copy-source builder/run/step-folder cli/volume/unpack-to
    cli/volume/fetch-path image/downloads/partial-blob image/content-store image/layers/blocking-files
    image/layer-store image/layers/outline-file image/layers/outlines
    worker/containers/staged-files platform/storage/worker/project-files/entry-files
    platform/storage/worker/project-files/staged-entries platform/storage/worker/managed/copy-into-mount platform/storage/worker/managed/tmpfs-files
    worker/volumes/fill-volume`,
  "logs may lose their last lines": `
    daemon/access/audit-log runtime/logs/forward/log-cursor runtime/logs/log-rotator worker/logs/retained-logs
    daemon/events/failure-event-log platform/sites/worker/traffic/access-log-files`,
  "Raft orders its own syncs, and has checksums": `
    raft/storage/file-snapshot-store raft/storage/frozen-copy raft/storage/high-water raft/storage/segment-files`,
};

const calls = "(writeFile|appendFile|createWriteStream|copyFile|cp|rename)(Sync)?";
const rawWrites = [
  new RegExp(`import \\{[^}]*\\b${calls}\\b[^}]*\\} from "node:fs`),
  new RegExp(`\\bfs\\.${calls}\\(`),
  /[oO]pen\w*\([^;]*"([wa]x?\+?|r\+)"/,
  /\bO_CREAT\b/,
];

describe("durable writes", () => {
  const source = join(projectRoot, "src");
  const listed = Object.values(exceptions).flatMap((names) => names.trim().split(/\s+/));
  const found = readdirSync(source, { recursive: true, encoding: "utf8" })
    .filter((path) => path.endsWith(".ts") && !path.startsWith("gen/"))
    .filter((path) => writesRaw(readFileSync(join(source, path), "utf8")))
    .map((path) => path.slice(0, -".ts".length));

  it("go through base/atomic-file.ts, unless a file has a reason", () => {
    assert.deepEqual(
      found.filter((name) => !listed.includes(name)),
      [],
    );
  });

  it("have no exception that is not needed", () => {
    assert.deepEqual(
      listed.filter((name) => !found.includes(name)),
      [],
    );
  });
});

function writesRaw(code: string): boolean {
  return rawWrites.some((pattern) => pattern.test(code));
}
