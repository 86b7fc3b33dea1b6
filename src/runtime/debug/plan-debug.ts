import { lastOfEach } from "../../base/lists.ts";
import type { StoredSpec } from "../container/container-record.ts";
import type { ExecSpec } from "../container-spec.ts";
import { buildExecProcess } from "../exec/exec-process.ts";
import type { HostFacts } from "../host-facts.ts";
import { buildMounts } from "../oci/oci-mounts.ts";
import { defaultPath, variableName } from "../oci/oci-spec.ts";
import type { OciMount, OciProcess, OciSpec } from "../oci/oci-types.ts";
import type { ProcessUser } from "../rootfs/user-lookup.ts";
import { withHostSysfs } from "../userns/remap-spec.ts";

/** Paths in the container: the task's files, and the copy of the host's init program. */
export const [taskFolder, initFile] = ["/task", "/.init"];

/** With the task's values of these, the tools would look for the task's files. */
const pathVariables = /^(PATH|HOME|TMPDIR|ENV|SHELL|SSL_CERT_\w+|LD_\w+)=/;
const bestShell = ["/bin/sh", "-c", "command -v bash >/dev/null && exec bash; exec /bin/sh"];

// It tells the supervisor on file 3 of the start and of the exit code, and then waits to be killed. So the init program
// is still there to reap what the command has left running. That program may pass a signal on late, which must not end the wait.
const script = `trap : HUP INT QUIT PIPE TERM; unset TINI_SUBREAPER; echo >&3
(cd "$1" || exit 126; shift; exec "$@") 3>&-; code=$?
trap "" HUP INT QUIT PIPE TERM; echo $code >&3; read _ <&3`;

/** A command, or a shell if `args` is empty, with the image that it comes from. */
export interface DebugSpec extends Omit<ExecSpec, "privileged" | "isProbe"> {
  readonly layerPaths: readonly string[];
  readonly imageEnv: readonly string[];
}

export interface DebugInput {
  readonly task: { readonly spec: StoredSpec; readonly config: OciSpec };
  readonly debug: DebugSpec;
  /** Undefined for that of the task. */
  readonly user: ProcessUser | undefined;
  readonly rootfs: string;
  readonly cgroupsPath: string;
  readonly host: HostFacts;
}

/** Pure: a container that may do what an exec in the task may. The supervisor adds the paths of the namespaces. */
export function planDebug(input: DebugInput): OciSpec {
  const { ociVersion, linux } = input.task.config;
  const { rootfsPropagation: _ofTask, ...kept } = linux;
  return {
    ociVersion,
    process: processOf(input),
    root: { path: input.rootfs, readonly: false },
    mounts: systemMounts(input),
    linux: {
      ...kept,
      cgroupsPath: input.cgroupsPath,
      sysctl: {},
      // The rules of AppArmor know these only by their usual paths.
      maskedPaths: [...linux.maskedPaths, `${taskFolder}/proc`, `${taskFolder}/sys`],
    },
  };
}

function processOf({ task, debug, user, host }: DebugInput): OciProcess {
  const base = task.config.process;
  const env = [
    ...base.env.filter((entry) => !pathVariables.test(entry)),
    ...[`PATH=${defaultPath}`, "HOME=/tmp", ...debug.imageEnv, ...debug.env, "TINI_SUBREAPER=1"],
  ];
  const exec = {
    ...debug,
    cwd: "/",
    env: lastOfEach(env, variableName),
    args: [
      ...(host.initPath === undefined ? [] : [initFile, "--"]),
      ...["/bin/sh", "-c", script, "sh", debug.cwd || taskFolder],
      ...(debug.args.length === 0 ? bestShell : debug.args),
    ],
  };
  // The task's processes can trace the tools, and must gain nothing by a setuid program among them.
  return { ...buildExecProcess({ ...base, env: [] }, exec, user, host), noNewPrivileges: true };
}

function systemMounts({ task: { spec, config }, host }: DebugInput): OciMount[] {
  const mounts = buildMounts({
    spec: { ...spec, init: false, mounts: [], files: [] },
    host,
    etcPaths: { hosts: "", hostname: "", resolvConf: "" },
    filePaths: [],
  }).filter(({ source }) => source !== "");
  return spec.hostNetwork && config.linux.uidMappings ? mounts.map(withHostSysfs) : mounts;
}
