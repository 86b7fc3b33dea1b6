import type { Clock } from "../../base/clock.ts";
import type { Proxies } from "../../base/http/choose-proxy.ts";

/** How this node reaches registries. */
export interface RegistrySettings {
  /** Hosts ("host:port") and subnets of registries that need no valid certificate, or no TLS. Loopback is implied. */
  readonly insecureRegistries: readonly string[];
  /** The URLs of registries that are asked before Docker Hub. */
  readonly mirrors?: readonly string[];
  readonly proxies?: Proxies;
  /** Folders like Docker's certs.d, which have a folder of certificates for each registry. */
  readonly certificateFolders?: readonly string[];
  /** Files with the certificate authorities that this host trusts. They need not exist. */
  readonly authorityFiles?: readonly string[];
}

export interface RegistryDeps extends RegistrySettings {
  readonly clock: Clock;
  /** Resolves a host name to its addresses. The default is the resolver of the host. */
  readonly resolve?: (name: string) => Promise<readonly string[]>;
}
