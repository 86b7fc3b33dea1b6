import type { BuildLimits, BuildRequest } from "../../../model/images/build-request.ts";
import { emptyContext } from "../dockerfile/workdir-steps.ts";

/** The network of a build's RUN instructions. */
export interface BuildNetwork {
  /** "host", or the path of a network namespace. */
  readonly namespace: string;
  /** The content of /etc/hosts. */
  readonly hosts: string;
  /** The content of /etc/resolv.conf. */
  readonly resolvConf: string;
}

/** Where one build runs. */
export interface BuildEnvironment {
  /** Contains `Dockerfile`, `ignore`, `runtime`, `contexts`, `hosts`, `resolv.conf` and `secret-ID`. */
  readonly runFolder: string;
  readonly cgroup: string;
  /** Empty without `--userns-remap`. */
  readonly remapCommand: readonly string[];
  /** The AppArmor profile of RUN instructions, on a host that has one. */
  readonly apparmorProfile?: string | undefined;
  /** A build without RUN instructions needs none. */
  readonly network: BuildNetwork | undefined;
}

/** Pure: the flags of `buildah build`. */
export function buildFlags(
  request: BuildRequest,
  secretIds: readonly string[],
  place: BuildEnvironment,
): string[] {
  const { runFolder, cgroup, network } = place;
  return [
    // OCI's format has no HEALTHCHECK, SHELL and ONBUILD.
    "--format=docker",
    ...["--layers", "--force-rm", "--pull-never", "--skip-unused-stages=false"],
    // As in Docker, an image gets no label of its builder, and RUN gets proxies only from build arguments.
    ...["--identity-label=false", "--http-proxy=false"],
    `--file=${runFolder}/Dockerfile`,
    // This file is empty. The client has applied .dockerignore, by rules that differ from buildah's.
    `--ignorefile=${runFolder}/ignore`,
    `--build-context=${emptyContext}=${runFolder}/contexts`,
    `--runtime=${runFolder}/runtime`,
    `--runtime-flag=root=${runFolder}/runc`,
    `--cgroup-parent=${cgroup}`,
    ...(place.apparmorProfile ? [`--security-opt=apparmor=${place.apparmorProfile}`] : []),
    // This is the namespace that buildah runs in, whose hostname is in /etc/hosts.
    "--uts=host",
    ...(network ? [`--network=${network.namespace}`] : []),
    ...["--no-hosts", "--dns=none"],
    ...["hosts", "resolv.conf"].map((name) => `--volume=${runFolder}/${name}:/etc/${name}`),
    ...(request.noCache ? ["--no-cache"] : []),
    ...Object.entries(request.buildArgs).map(([name, value]) => `--build-arg=${name}=${value}`),
    ...secretIds.map((id) => `--secret=id=${id},src=${runFolder}/secret-${id}`),
    ...limitFlags(request.limits),
  ];
}

function limitFlags(limits: BuildLimits): string[] {
  const values = {
    memory: limits.memoryBytes,
    "memory-swap": limits.memorySwapBytes,
    "shm-size": limits.shmBytes,
    "cpu-shares": limits.cpuShares,
    "cpu-period": limits.cpuPeriodMicros,
    "cpu-quota": limits.cpuQuotaMicros,
    "cpuset-cpus": limits.cpusetCpus,
    "cpuset-mems": limits.cpusetMems,
  };
  return [
    ...Object.entries(values).flatMap(([name, value]) => (value ? `--${name}=${value}` : [])),
    ...limits.ulimits.map((ulimit) => `--ulimit=${ulimit}`),
  ];
}
