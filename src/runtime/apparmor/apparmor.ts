import { existsSync } from "node:fs";
import { defaultApparmorProfile } from "../../api/syntax/privileges/privilege-labels.ts";
import { runCommand } from "../../base/command.ts";
import { errorMessage, failedPrecondition } from "../../base/errors.ts";
import { readText } from "../../base/read-text.ts";
import type { ContainerSpec } from "../container-spec.ts";
import { findProgram } from "../find-program.ts";
import type { OciProcess, OciSpec } from "../oci/oci-types.ts";
import { defaultProfileText, isDefeatedByProfile } from "./default-profile.ts";

/** AppArmor in the kernel of a host that has it. */
export interface ApparmorKernel {
  /** The names of the loaded profiles. */
  profiles(): string[];
  /** Loads the default profile, or replaces it. */
  loadDefault(): Promise<void>;
}

/** Keeps the default profile loaded, and chooses the profiles of containers. */
export class Apparmor {
  /** Why containers run without the default profile although the host has AppArmor. */
  fault: string | undefined;
  readonly #kernel: ApparmorKernel | undefined;
  #loading: Promise<void> | undefined;

  private constructor(kernel: ApparmorKernel | undefined) {
    this.#kernel = kernel;
  }

  /** Replaces the profile of an earlier daemon, whose text may differ. `kernel` is undefined without AppArmor. */
  static async open(kernel: ApparmorKernel | undefined): Promise<Apparmor> {
    const apparmor = new Apparmor(kernel);
    await apparmor.#load();
    return apparmor;
  }

  /** Whether new containers get the default profile. */
  get isInForce(): boolean {
    return this.#kernel !== undefined && this.fault === undefined;
  }

  /** The profiles that a container can have. */
  profiles(): string[] {
    const own = this.isInForce ? [defaultApparmorProfile] : [];
    return [...new Set([...own, ...(this.#kernel?.profiles() ?? []).sort()])];
  }

  /** The name of the default profile, which is loaded again if it was removed; undefined if there is none. */
  async defaultProfile(): Promise<string | undefined> {
    if (this.#isLoaded(defaultApparmorProfile)) this.fault = undefined;
    else await this.#load();
    return this.isInForce ? defaultApparmorProfile : undefined;
  }

  /** Gives a container its profile. Throws FAILED_PRECONDITION if it names one that the kernel lacks. */
  async confine(spec: ContainerSpec, config: OciSpec): Promise<OciSpec> {
    const wanted = spec.hostOptions?.apparmor;
    if (wanted === "unconfined") return config;
    if (wanted === undefined && isDefeatedByProfile(spec, config)) return config;
    const name = wanted === undefined ? await this.defaultProfile() : await this.#named(wanted);
    if (name === undefined) return config;
    return { ...config, process: { ...config.process, apparmorProfile: name } };
  }

  /** An exec has its container's profile. If the default one is gone for good, the container has lost it too. */
  async confineExec(process: OciProcess): Promise<OciProcess> {
    const { apparmorProfile, ...unconfined } = process;
    if (apparmorProfile !== defaultApparmorProfile) return process;
    return (await this.defaultProfile()) === undefined ? unconfined : process;
  }

  // The error of runc does not name the profile.
  async #named(name: string): Promise<string> {
    if (this.#isLoaded(name)) return name;
    const isDefault = name === defaultApparmorProfile || name === "docker-default";
    const found = isDefault ? await this.defaultProfile() : undefined;
    if (found !== undefined) return found;
    const reason =
      this.#kernel === undefined
        ? "AppArmor is not enabled on this host; leave out --security-opt apparmor"
        : (isDefault && this.fault) || "it is not loaded; load it with apparmor_parser";
    throw failedPrecondition(`cannot apply AppArmor profile ${name}: ${reason}`);
  }

  #isLoaded(name: string): boolean {
    return this.#kernel?.profiles().includes(name) === true;
  }

  async #load(): Promise<void> {
    this.#loading ??= this.#kernel
      ?.loadDefault()
      .then(() => undefined, errorMessage)
      .then((fault) => {
        this.fault = fault;
        this.#loading = undefined;
      });
    await this.#loading;
  }
}

const securityFolder = "/sys/kernel/security/apparmor";

/** AppArmor of this host, if it is on by the signs that runc looks for. */
export function hostApparmor(): ApparmorKernel | undefined {
  const isOn = readText("/sys/module/apparmor/parameters/enabled").startsWith("Y");
  if (!isOn || !existsSync(securityFolder)) return undefined;
  return {
    // Each line has the form "NAME (MODE)".
    profiles: () => readText(`${securityFolder}/profiles`).match(/^.+(?= \(\w+\)$)/gm) ?? [],
    async loadDefault() {
      const input = defaultProfileText(existsSync("/etc/apparmor.d/abi/3.0"));
      const parser = await findProgram("apparmor_parser", "apparmor");
      await runCommand(parser, ["--replace", "--skip-cache"], { input });
    },
  };
}
