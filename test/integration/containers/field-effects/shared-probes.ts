import assert from "node:assert/strict";
import { existsSync, readFileSync } from "node:fs";
import { setTimeout as pause } from "node:timers/promises";
import { getJson } from "../../../support/cluster/test-cluster.ts";
import { until } from "../../../support/until.ts";
import { type EffectsHost, type Probe, waitMs } from "./effects-host.ts";

// What a container and a task with the same settings have in common.

export const isV2 = existsSync("/sys/fs/cgroup/cgroup.controllers");

/** A probe of a file of the container's cgroup, whose name and content depend on the version. */
export function cgroupProbe(v1: Probe, v2: Probe): Probe {
  const [file, want] = isV2 ? v2 : v1;
  return [`cat /sys/fs/cgroup/${file}`, want];
}

const hasCapability = (bit: number) =>
  `echo $((0x$(awk '/CapBnd/ {print $2}' /proc/1/status) >> ${bit} & 1))`;
const writes = (...paths: string[]) =>
  `for p in ${paths.join(" ")}; do (echo >> $p) 2>/dev/null && echo yes || echo no; done | xargs`;
const flagsOf = (path: string) => `awk '$2 == "${path}" {print $4}' /proc/mounts`;

export const processProbes: readonly Probe[] = [
  // Effect of container: Image, Entrypoint, Cmd, Init
  // Effect of service: Image, Command, Args, Init
  // Effect of compose: services.NAME.{image,entrypoint,command,init}
  ["tr '\\0' ' ' < /proc/1/cmdline", "/sbin/docker-init -- sleep 601"],
  // Effect of container: User, GroupAdd, Env, WorkingDir, Hostname
  // Effect of service: User, Groups, Env, Dir, Hostname
  // Effect of compose: user, group_add, services.NAME.environment, working_dir, hostname
  ["grep -E '^(Uid|Groups)' /proc/1/status", /^Uid:\s+1000\b.*\nGroups:.*\b4242\b/],
  ["echo $COLOUR $PWD $(hostname)", "blue /www box"],
  // Effect of container: CapAdd, CapDrop, Sysctls, OomScoreAdj, Ulimits[].{Name,Soft,Hard}, ExtraHosts
  // Effect of service: CapabilityAdd, CapabilityDrop, Sysctls, OomScoreAdj, Ulimits[].{Name,Soft,Hard}, Hosts
  // Effect of compose: cap_add, cap_drop, sysctls, oom_score_adj, ulimits, NAME.extra_hosts
  [hasCapability(12), "1"],
  [hasCapability(27), "0"],
  ["cat /proc/sys/net/core/somaxconn /proc/1/oom_score_adj | xargs", "777 300"],
  ["grep 'open files' /proc/1/limits", /\s100\s+200\s/],
  ["grep db /etc/hosts", /^10\.1\.2\.3\s+db$/],
  // Effect of container: ReadonlyRootfs, Tmpfs, DnsSearch, DnsOptions
  // Effect of service: ContainerSpec.ReadOnly, DNSConfig.{Search,Options}
  // Effect of compose: services.NAME.{read_only,tmpfs}, dns_search, dns_opt
  [
    writes("/new", "/etc/hosts", "/etc/resolv.conf", "/etc/hostname", "/run/new"),
    "no no no no yes",
  ],
  ["cat /etc/resolv.conf", /search shop\.example\n.*options.* attempts:4/s],
  // Effect of container: Memory, NanoCpus, PidsLimit
  // Effect of service: Limits.{MemoryBytes,NanoCPUs,Pids}
  // Effect of compose: limits.{memory,cpus,pids}
  cgroupProbe(["memory/memory.limit_in_bytes", "67108864"], ["memory.max", "67108864"]),
  cgroupProbe(["cpu/cpu.cfs_quota_us", "90000"], ["cpu.max", "90000 100000"]),
  cgroupProbe(["pids/pids.max", "77"], ["pids.max", "77"]),
];

/**
 * Makes the folder `tree`, which is a mount with nosuid and has the mounts `below` and `locked`, of which the second is
 * read-only. Returns its path.
 */
export async function mountTree(host: EffectsHost, name: string): Promise<string> {
  const tree = host.folder(name);
  const script = `mount -t tmpfs -o nosuid tmpfs . && mount --make-shared "$0" && cd "$0" && mkdir below locked later &&
    mount -t tmpfs tmpfs below && mount -t tmpfs -o ro,nosuid tmpfs locked && touch below/file`;
  await host.daemon.host.exec(["sh", "-c", `cd "$0" && ${script}`, tree]);
  return tree;
}

const mountProbes: readonly Probe[] = [
  // Effect of container, service: Mounts[].{Type,Source,Target,ReadOnly}
  // Effect of compose: volumes[].{type,source,target,read_only}
  [writes("/rw/new", "/rw/below/new", "/ro/new", "/ro/below/new"), "yes yes no no"],
  [flagsOf("/ro"), /^ro,nosuid/],
  [flagsOf("/locked"), /^ro,nosuid/],
  // Effect of container, service: BindOptions.{NonRecursive,ReadOnlyNonRecursive,ReadOnlyForceRecursive}
  // Effect of compose: bind.recursive
  ["ls /flat/below", ""],
  [writes("/top/new", "/top/below/new", "/forced/below/new"), "no yes no"],
  // Effect of container, service: BindOptions.{Propagation,CreateMountpoint}, Consistency
  // Effect of compose: bind.{propagation,create_host_path}
  ["grep -o ' /[a-z]*/later' /proc/mounts", "/slave/later"],
  ["cat /made/note", "of the host"],
  // Effect of container, service: VolumeOptions.{NoCopy,Subpath,DriverConfig.Options}, TmpfsOptions.{SizeBytes,Mode}
  // Effect of compose: volume.{nocopy,subpath}, volumes.NAME.driver_opts, tmpfs.{size,mode}
  ["ls /data", ""],
  ["ls /part", "inner"],
  [flagsOf("/device"), /size=3072k/],
  [flagsOf("/memory"), /size=2048k,mode=750/],
];

/** Checks the mounts that both tests give their container. */
export async function assertMounts(host: EffectsHost, id: string, tree: string): Promise<void> {
  const script = 'mount -t tmpfs tmpfs "$0/later" && echo of the host > "$0/missing/note"';
  await host.daemon.host.exec(["sh", "-c", script, tree]);
  await host.assertProbes(id, mountProbes);
}

/** Makes a volume with the file `sub/inner`. */
export async function makeVolumeWithPart(host: EffectsHost, Name: string): Promise<void> {
  const { body } = await host.daemon.api("POST", "/volumes/create", { Name });
  const { Mountpoint } = body as { Mountpoint: string };
  await host.daemon.host.exec(["sh", "-c", 'mkdir "$0/sub" && touch "$0/sub/inner"', Mountpoint]);
}

export const memoryDevice = { type: "tmpfs", device: "tmpfs", o: "size=3m" };

interface Health {
  readonly Status: string;
  readonly FailingStreak: number;
  readonly Log: readonly { readonly Output: string }[];
}

/** The check of `slow` never ends in time but has many retries. That of `early` fails once in its start period. */
export async function assertHealth(host: EffectsHost, slow: string, early: string): Promise<void> {
  const healthAfter = (id: string, isSo: (health: Health) => boolean) =>
    until(`the health of ${id}`, 25_000, async () => {
      const path = `/containers/${id}/json`;
      const { State } = await getJson<{ State: { Health?: Health } }>(host.daemon, path);
      return State.Health !== undefined && isSo(State.Health) ? State.Health : undefined;
    });
  // Effect of container, service: Healthcheck.{Test,Interval,Timeout,Retries,StartPeriod,StartInterval}
  // Effect of compose: healthcheck.{test,interval,timeout,retries,start_period,start_interval}
  const patient = await healthAfter(slow, ({ FailingStreak }) => FailingStreak > 3);
  assert.equal(patient.Status, "starting");
  assert.match(patient.Log.at(-1)?.Output ?? "", /exceeded timeout \(0\.1s\)/);
  const young = await healthAfter(early, ({ Log }) => Log.length === 5);
  assert.deepEqual([young.Status, young.FailingStreak], ["starting", 0]);
}

/** Writes a line to /out/stopping every 100 ms from SIGUSR1 on, and never ends by itself. */
export const stubbornScript =
  "trap 'while :; do echo >> /out/stopping; usleep 100000; done' USR1; touch /out/ready; sleep 600 & wait";

/** Stops a container with that script, which must get its signal and less than the default grace period. */
export async function assertStop(out: string, stop: () => Promise<unknown>): Promise<void> {
  await until("the trap", waitMs, () => existsSync(`${out}/ready`));
  await stop();
  // Effect of container: StopSignal, StopTimeout
  // Effect of service: StopSignal, StopGracePeriod
  // Effect of compose: stop_signal, stop_grace_period
  const lines = readFileSync(`${out}/stopping`).length;
  assert.ok(lines > 0 && lines < 80, `it ran on for ${lines} tenths of a second`);
}

/** Lets time pass until a default of 5 s that began at `since` would have had its effect. */
export async function outlastDefault(since: string): Promise<void> {
  await pause(Math.max(0, Date.parse(since) + 6_000 - Date.now()));
}
