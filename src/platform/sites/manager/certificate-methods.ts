import { isDeepStrictEqual } from "node:util";
import { failedPrecondition } from "../../../base/errors.ts";
import type { AcmeResponse } from "../../../gen/skep/AcmeResponse.ts";
import { required } from "../../../manager/common/resolve.ts";
import { withoutAcmeKeys } from "../../../manager/control/clusters.ts";
import type { ControlDeps, ControlMethods } from "../../../manager/control/methods.ts";
import type { Store } from "../../../store/store.ts";
import type { Transaction } from "../../../store/store-view.ts";
import { createKey } from "./certificates/acme/account-key.ts";
import { nextAcmeSettings } from "./certificates/acme/setting.ts";
import { nextDnsSpec } from "./certificates/dns/dns-setting.ts";
import { ensureSiteCa, replaceSiteCa } from "./certificates/site-ca.ts";

type Methods = "getAcme" | "setAcme" | "retryAcme" | "getSiteCa" | "rotateSiteCa";

/** Control methods for ACME and the cluster's site CA. They only write to the store; the leader's loops do the work. */
export function certificateMethods({
  store,
  readBarrier,
  clock,
}: ControlDeps): Pick<ControlMethods, Methods> {
  const currentSettings = (): AcmeResponse => {
    const acme = store.view().cluster()?.acme;
    return { acme: acme ? withoutAcmeKeys(acme) : null };
  };
  const updateSiteCa = async (change: typeof ensureSiteCa) => {
    const { certificate } = await store.update((tx) => change(tx, clock.now()));
    return { certificate };
  };
  return {
    async getAcme() {
      await readBarrier();
      return currentSettings();
    },
    async setAcme({ spec, ...request }) {
      const newKey = createKey();
      const isChanged = await store.update((tx) => {
        const { acme: current, ...cluster } = required(tx.cluster() ?? null, "the cluster");
        if (spec === null) {
          // Turn ACME off: `cluster` no longer has the `acme` field.
          if (current) tx.update("cluster", cluster);
          return false;
        }
        const { dns: requestedDns, ...others } = spec;
        const dns = nextDnsSpec(tx, requestedDns);
        const acme = nextAcmeSettings(
          current,
          { ...request, spec: dns ? { ...others, dns } : others },
          newKey,
        );
        tx.update("cluster", { ...cluster, acme });
        return !isDeepStrictEqual(acme.spec, { ...current?.spec });
      });
      if (isChanged) await clearRetryDelays(store);
      return currentSettings();
    },
    async retryAcme() {
      await store.update((tx) => {
        const cluster = tx.cluster();
        if (!cluster?.acme) {
          throw failedPrecondition(
            'ACME is off: turn it on with "skep swarm acme set --agree-terms"',
          );
        }
        // Clear the account's URL and backoff (`setback`), so that the leader registers it again at once.
        const acme = { ...cluster.acme, accountUrl: "", setback: null };
        tx.update("cluster", { ...cluster, acme });
      });
      await clearRetryDelays(store);
      return currentSettings();
    },
    async getSiteCa() {
      await readBarrier();
      return await updateSiteCa(ensureSiteCa);
    },
    rotateSiteCa: () => updateSiteCa(replaceSiteCa),
  };
}

/** Makes every failed order retry now. Failure counts are preserved, so the next backoff is no shorter. */
async function clearRetryDelays(store: Store): Promise<void> {
  const backingOff = [...store.view().all("certificate")].filter(
    ({ acme }) => acme?.setback?.retryAt,
  );
  const changes = backingOff.map(({ id }) => (tx: Transaction) => {
    const certificate = tx.get("certificate", id);
    if (!certificate?.acme?.setback) return;
    const setback = { ...certificate.acme.setback, retryAt: null };
    tx.update("certificate", { ...certificate, acme: { ...certificate.acme, setback } });
  });
  await store.batch(changes);
}
