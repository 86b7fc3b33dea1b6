import type { FloatingAddress } from "../../../../gen/skep/FloatingAddress.ts";
import { required } from "../../../../manager/common/resolve.ts";
import type { Transaction } from "../../../../store/store-view.ts";
import { floatingAddressesOf } from "./choose-holder.ts";

/** Replaces the cluster's floating addresses, unless they are the same. */
export function writeAddresses(tx: Transaction, addresses: FloatingAddress[]): void {
  if (JSON.stringify(addresses) === JSON.stringify(floatingAddressesOf(tx))) return;
  const { floating: _, ...cluster } = required(tx.cluster() ?? null, "the cluster");
  tx.update("cluster", addresses.length === 0 ? cluster : { ...cluster, floating: { addresses } });
}
