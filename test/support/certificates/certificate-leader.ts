import type { Clock } from "../../../src/base/clock.ts";
import { silentLogger } from "../../../src/base/log.ts";
import type { CertificateState } from "../../../src/gen/skep/CertificateState.ts";
import type { SiteCertificate } from "../../../src/gen/skep/SiteCertificate.ts";
import { withRequestDefaults } from "../../../src/manager/control/local-control.ts";
import type { ControlMethods } from "../../../src/manager/control/methods.ts";
import { AcmeLoop } from "../../../src/platform/sites/manager/certificates/acme/acme-loop.ts";
import type { AcmeOrderBlocker } from "../../../src/platform/sites/manager/certificates/acme/evaluate-name.ts";
import { CertificateReconciler } from "../../../src/platform/sites/manager/certificates/certificate-reconciler.ts";
import type { DnsDeps } from "../../../src/platform/sites/manager/certificates/dns/dns-proof.ts";
import { certificateState } from "../../../src/platform/sites/model/certificates/certificate-state.ts";
import { createControl } from "../../../src/platform/wiring/manager/control/all-methods.ts";
import type { ClusterApi } from "../../../src/rest/backend/cluster-api.ts";
import { ReconcileLoop } from "../../../src/store/reconcile-loop.ts";
import { aCluster, aService, aServiceSpec } from "../fakes/builders.ts";
import { createMemoryStore, type MemoryStore } from "../fakes/memory-proposer.ts";
import { seededRandom } from "../seeded-random.ts";

type Dns = Required<Pick<DnsDeps, "runHook" | "askServer">>;
const noDns: Dns = { runHook: async () => ({ kind: "missing" }), askServer: async () => undefined };

/** The leader's loops and control methods for certificates, on a store in memory. It never asks DNS. */
export class CertificateLeader {
  readonly memory: MemoryStore;
  readonly control: ControlMethods & ClusterApi;
  /** What the check of a name finds. */
  readonly obstacles = new Map<string, AcmeOrderBlocker>();
  readonly #clock: Clock;
  readonly #dns: Dns;
  #loops: { start(): void; stop(): Promise<void> }[] = [];

  /** Without a clock, it runs on the fake one of its store. */
  constructor(clock?: Clock, dns = noDns) {
    this.#dns = dns;
    this.memory = createMemoryStore();
    this.memory.seed("cluster", aCluster());
    this.#clock = clock ?? this.memory.clock;
    const methods = createControl({ ...this.#deps(), readBarrier: async () => {} });
    this.control = withRequestDefaults(methods) as ControlMethods & ClusterApi;
    this.start();
  }

  /** Starts the loops as a new leader does, which knows only the store. */
  start(): void {
    const deps = this.#deps();
    this.#loops = [
      new ReconcileLoop(new CertificateReconciler(), deps),
      new AcmeLoop({
        ...deps,
        ...this.#dns,
        checkName: async ({ host }) => this.obstacles.get(host),
      }),
    ];
    for (const loop of this.#loops) loop.start();
  }

  async stop(): Promise<void> {
    await Promise.all(this.#loops.map((loop) => loop.stop()));
  }

  /** Adds a service that is named after the host of its route. */
  route(host: string, stack = ""): void {
    const labels = { "skep.routes": `${host}:80`, "com.docker.stack.namespace": stack };
    const spec = aServiceSpec({ annotations: { name: host, labels } });
    this.memory.seed("service", aService({ id: host, spec }));
  }

  async unroute(host: string): Promise<void> {
    await this.memory.store.update((tx) => tx.remove("service", host));
  }

  certificate(host: string): SiteCertificate | undefined {
    return this.memory.store.view().get("certificate", host);
  }

  state(host: string): CertificateState {
    const acme = this.memory.store.view().cluster()?.acme;
    return certificateState(this.certificate(host), acme, this.#clock.now());
  }

  #deps() {
    const { store } = this.memory;
    return {
      store,
      clock: this.#clock,
      random: seededRandom(store.view().index),
      log: silentLogger,
    };
  }
}
