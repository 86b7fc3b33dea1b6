import { isDeepStrictEqual } from "node:util";
import { failedPrecondition } from "../../../base/errors.ts";
import type { AcmeResponse } from "../../../gen/skep/AcmeResponse.ts";
import { required } from "../../../manager/common/resolve.ts";
import { withoutAcmeKeys } from "../../../manager/control/clusters.ts";
import type { ControlDeps, ControlMethods } from "../../../manager/control/methods.ts";
import { requireFeature } from "../../../model/features/availability.ts";
import type { Store } from "../../../store/store.ts";
import type { Transaction } from "../../../store/store-view.ts";
import { createKey } from "../certificates/acme/account-key.ts";
import { nextSetting } from "../certificates/acme/setting.ts";
import { nextDnsSpec } from "../certificates/dns/dns-setting.ts";
import { ensureSiteCa, replaceSiteCa } from "../certificates/site-ca.ts";

type Methods = "getAcme" | "setAcme" | "retryAcme" | "getSiteCa" | "rotateSiteCa";

/** Control methods for the authorities of sites. They only write the store: the leader's loops do the rest. */
export function certificateMethods({
  store,
  readBarrier,
  clock,
}: ControlDeps): Pick<ControlMethods, Methods> {
  const setting = (): AcmeResponse => {
    const acme = store.view().cluster()?.acme;
    return { acme: acme ? withoutAcmeKeys(acme) : null };
  };
  const root = async (change: typeof ensureSiteCa) => {
    const { certificate } = await store.update((tx) => {
      requireFeature(tx, "certificates", "the CA for sites");
      return change(tx, clock.now());
    });
    return { certificate };
  };
  return {
    async getAcme() {
      await readBarrier();
      return setting();
    },
    async setAcme({ spec, ...request }) {
      const newKey = createKey();
      const isChanged = await store.update((tx) => {
        const { acme: present, ...cluster } = required(tx.cluster() ?? null, "the cluster");
        if (spec === null) {
          if (present) tx.update("cluster", cluster);
          return false;
        }
        const { dns: given, ...others } = spec;
        const dns = nextDnsSpec(tx, given);
        const acme = nextSetting(
          present,
          { ...request, spec: dns ? { ...others, dns } : others },
          newKey,
        );
        requireFeature(tx, dns || acme.binding ? "dns-challenges" : "certificates", "ACME");
        tx.update("cluster", { ...cluster, acme });
        return !isDeepStrictEqual(acme.spec, { ...present?.spec });
      });
      if (isChanged) await endPauses(store);
      return setting();
    },
    async retryAcme() {
      await store.update((tx) => {
        const cluster = tx.cluster();
        if (!cluster?.acme) {
          throw failedPrecondition(
            'ACME is off: turn it on with "skep swarm acme set --agree-terms"',
          );
        }
        const acme = { ...cluster.acme, accountUrl: "", setback: null };
        tx.update("cluster", { ...cluster, acme });
      });
      await endPauses(store);
      return setting();
    },
    async getSiteCa() {
      await readBarrier();
      return await root(ensureSiteCa);
    },
    rotateSiteCa: () => root(replaceSiteCa),
  };
}

/** Lets each failed order be tried once more. Its failures still count, so that the next pause is no shorter. */
async function endPauses(store: Store): Promise<void> {
  const paused = [...store.view().all("certificate")].filter(({ acme }) => acme?.setback?.retryAt);
  const changes = paused.map(({ id }) => (tx: Transaction) => {
    const certificate = tx.get("certificate", id);
    if (!certificate?.acme?.setback) return;
    const setback = { ...certificate.acme.setback, retryAt: null };
    tx.update("certificate", { ...certificate, acme: { ...certificate.acme, setback } });
  });
  await store.batch(changes);
}
