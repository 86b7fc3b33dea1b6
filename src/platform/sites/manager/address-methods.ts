import { ClusterError } from "../../../base/errors.ts";
import type { ControlMethods, LeaderControlDeps } from "../../../manager/control/methods.ts";
import type { AddressLoop } from "./floating/address-loop.ts";
import { checkAddressProbes, parseAddress, withAddress } from "./floating/admit-address.ts";
import { floatingAddressesOf } from "./floating/choose-holder.ts";
import { listAddresses } from "./floating/list-addresses.ts";
import { writeAddresses } from "./floating/write-addresses.ts";

/** Control methods for floating addresses. */
export function addressMethods({
  store,
  readBarrier,
  leader,
}: LeaderControlDeps<{ floating: AddressLoop }>): Pick<
  ControlMethods,
  "listAddresses" | "addAddress" | "removeAddress"
> {
  const list = () => ({ addresses: listAddresses(store.view()) });
  return {
    async listAddresses() {
      await readBarrier();
      return list();
    },
    async addAddress(request) {
      await readBarrier();
      const ip = parseAddress(request.ip);
      const isNew =
        withAddress(store.view(), request).length > floatingAddressesOf(store.view()).length;
      const write = () => store.update((tx) => writeAddresses(tx, withAddress(tx, request)));
      const addressLoop = leader?.()?.floating;
      if (addressLoop === undefined)
        throw new ClusterError("NOT_LEADER", "the leader is still starting");
      if (isNew) {
        const hasHook = request.hook !== "";
        // The nodes probe a new address first. It is only stored if their results pass the check.
        await addressLoop.check(ip, hasHook, async (probedNodes) => {
          checkAddressProbes(ip, probedNodes);
          await write();
        });
      } else await write();
      return { addresses: list().addresses.filter(({ address }) => address?.ip === ip) };
    },
    async removeAddress(request) {
      const ip = parseAddress(request.ip);
      await store.update((tx) => {
        const others = floatingAddressesOf(tx).filter((address) => address.ip !== ip);
        if (others.length === floatingAddressesOf(tx).length) {
          const text = `${ip} is no floating address of this swarm: "skep swarm address ls" lists them`;
          throw new ClusterError("NOT_FOUND", text);
        }
        writeAddresses(tx, others);
      });
      return list();
    },
  };
}
