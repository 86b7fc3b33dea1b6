import { statSync } from "node:fs";
import type { LiveContainer } from "./driver.ts";
import { filesAt, markersIn, textOf } from "./markers.ts";
import { databaseImage } from "./project.ts";

/** Describes each database server that runs on the files of another. Inodes decide, whatever the mounts are called. */
export function secondServers(containers: readonly LiveContainer[]): string[] {
  const servers = new Map<string, LiveContainer>();
  return containers.flatMap((container) => {
    const { image, mounts } = container.program;
    const isWriter = image === databaseImage && !mounts["/data"]?.endsWith(":ro");
    const inode = isWriter && inodeOf(container.resolve("/data"));
    if (!inode || !container.isRunning()) return [];
    const first = servers.get(inode);
    servers.set(inode, container);
    if (!first?.isRunning()) return [];
    return `two database servers run on the same files: ${nameOf(first)} and ${nameOf(container)}`;
  });
}

/** Describes each container that sees other markers than another with the same volume, folder or file. */
export function unsharedMounts(containers: readonly LiveContainer[]): string[] {
  const markersBySource = new Map<string, string>();
  return containers.flatMap((container) =>
    (["/data", "/more", "/app/app.conf", "/app/db.sqlite3"] as const).flatMap((path) => {
      const source = container.program.mounts[path]?.replace(":ro", "") ?? "";
      // Further replicas, and the tasks of a global service, have their own copies of a file.
      const mayHaveCopy = path.startsWith("/app") && container.slot !== "1";
      if (mayHaveCopy || !/^(one|two|\.?\/.*)$/.test(source)) return [];
      const [settings, rows] = filesAt(container, path);
      const markers = markersIn(textOf(rows || settings)).join();
      if (!container.isRunning()) return [];
      const expected = markersBySource.get(source) ?? markers;
      markersBySource.set(source, markers);
      return markers === expected
        ? []
        : `a mount is not shared: ${nameOf(container)} has its own ${source}`;
    }),
  );
}

function nameOf({ service, slot }: LiveContainer): string {
  return `${service}.${slot}`;
}

function inodeOf(path: string): string | undefined {
  try {
    const { dev, ino } = statSync(path);
    return `${dev}:${ino}`;
  } catch {
    return undefined; // The container has just ended.
  }
}
