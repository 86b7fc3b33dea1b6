import type { ConfigJson } from "../../api/wire/config.ts";
import type { NetworkJson } from "../../api/wire/network.ts";
import type { SecretJson } from "../../api/wire/secret.ts";
import type { ServiceJson } from "../../api/wire/service.ts";

/** The objects of the cluster that matter for a stack. */
export interface StackState {
  /** Only the services of the stack. */
  readonly services: readonly ServiceJson[];
  /** All networks, because services may use external ones. */
  readonly networks: readonly NetworkJson[];
  readonly secrets: readonly SecretJson[];
  readonly configs: readonly ConfigJson[];
}
