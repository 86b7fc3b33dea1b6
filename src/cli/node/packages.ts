import { statSync } from "node:fs";
import { readFile } from "node:fs/promises";
import { basename } from "node:path";
import { skepVersion } from "../../base/version.ts";
import { invalid } from "../../project/values/values.ts";
import type { Session } from "../session.ts";
import type { ObservedHost } from "./examine-hosts.ts";
import type { TargetBuild } from "./host-problems.ts";
import { makePackage, packagedArchitectures } from "./package/make-package.ts";

/** The packages to install: the `--package` files, or else packages built from this installation. */
export interface Packages extends TargetBuild {
  /** Reads or builds one package per architecture of `hosts`. Each must be in `architectures`. */
  load(session: Session, hosts: readonly ObservedHost[]): Promise<ReadonlyMap<string, Buffer>>;
}

const packageBytesMax = 1024 ** 3;

/** Throws INVALID_ARGUMENT if a file is not a Skep package. */
export function choosePackages(paths: readonly string[] = []): Packages {
  const files = new Map<string, string>();
  let version = skepVersion;
  for (const path of paths) {
    const [, fileVersion, architecture] =
      /^skep_([^_]+)_([a-z\d]+)\.deb$/.exec(basename(path)) ?? [];
    const stats = fileVersion === undefined ? undefined : statSync(path, { throwIfNoEntry: false });
    if (!(fileVersion && architecture && stats?.isFile() && stats.size <= packageBytesMax))
      throw invalid("--package", path, 'a file skep_VERSION_ARCH.deb, as "make package" writes it');
    if (files.size > 0 && fileVersion !== version)
      throw invalid("--package", path, `of version ${version}, like the other files`);
    version = fileVersion;
    files.set(architecture, path);
  }
  return {
    version,
    architectures: files.size > 0 ? [...files.keys()] : packagedArchitectures,
    async load(session, hosts) {
      const loaded = new Map<string, Buffer>();
      for (const name of new Set(hosts.map(({ info }) => info.architecture))) {
        const path = files.get(name);
        if (path === undefined) session.print(`Making the package of Skep ${version} for ${name}`);
        loaded.set(name, await (path ? readFile(path) : makePackage(name)));
      }
      return loaded;
    },
  };
}
