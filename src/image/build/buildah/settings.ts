import { mkdir, readFile, rm, symlink, writeFile } from "node:fs/promises";
import { join } from "node:path";

/** Only these of the daemon's variables are passed on, for ADD. Many others change what buildah does, or make it fail. */
const inherited = /^(PATH|HOME|SSL_CERT_(FILE|DIR)|(HTTPS?|NO)_PROXY)$/i;

/** The environment in which buildah keeps everything in `folder`, and ignores the host's settings for Podman. */
export function settingsEnv(folder: string, env: NodeJS.ProcessEnv): NodeJS.ProcessEnv {
  return {
    ...Object.fromEntries(Object.entries(env).filter(([name]) => inherited.test(name))),
    CONTAINERS_CONF: join(folder, "containers.conf"),
    CONTAINERS_STORAGE_CONF: join(folder, "storage.conf"),
    TMPDIR: join(folder, "tmp"),
  };
}

/** Creates the files that `settingsEnv` names. RUN instructions get Docker's default capabilities. */
export async function writeSettings(folder: string): Promise<void> {
  const quotedPath = (name: string): string => JSON.stringify(join(folder, name));
  const containersConf = `[containers]
default_capabilities = ["AUDIT_WRITE", "CHOWN", "DAC_OVERRIDE", "FOWNER", "FSETID", "KILL", "MKNOD",
  "NET_BIND_SERVICE", "NET_RAW", "SETFCAP", "SETGID", "SETPCAP", "SETUID", "SYS_CHROOT"]
default_sysctls = []
default_ulimits = ${JSON.stringify(await ownUlimits())}
[engine]
cgroup_manager = "cgroupfs"
runtime = "runc"
helper_binaries_dir = [${quotedPath("")}]
[network]
network_backend = "netavark"
network_config_dir = ${quotedPath("networks")}
`;
  const storageConf = `[storage]
driver = "overlay"
graphroot = ${quotedPath("storage")}
runroot = ${quotedPath("run")}
`;
  await mkdir(join(folder, "tmp"), { recursive: true });
  await writeFile(join(folder, "containers.conf"), containersConf);
  await writeFile(join(folder, "storage.conf"), storageConf);
  // Buildah does not start without this program, which Debian only recommends. Skep provides the networks instead.
  await rm(join(folder, "netavark"), { force: true });
  await symlink("/bin/false", join(folder, "netavark"));
}

// Buildah's defaults may be above the daemon's hard limits, which it cannot raise without CAP_SYS_RESOURCE.
async function ownUlimits(): Promise<string[]> {
  const table = await readFile("/proc/self/limits", "utf8");
  return Object.entries({ nofile: "open files", nproc: "processes" }).map(([name, title]) => {
    const hard = new RegExp(`^Max ${title} +\\S+ +(\\d+)`, "m").exec(table)?.[1] ?? "1048576";
    return `${name}=${hard}:${hard}`;
  });
}
