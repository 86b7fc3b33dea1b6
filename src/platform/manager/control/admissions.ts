import type { Admission } from "../../../manager/control/admission.ts";
import { checkUnused } from "../../../manager/control/secrets-and-configs.ts";
import { failoverMountsOf } from "../../../model/host-paths/failover-mounts.ts";
import { withJoinedVolumes } from "../../../model/managed/joined-files.ts";
import { dataOwnerNamed } from "../../../model/managed/records.ts";
import { metadataDefaultOf } from "../../../model/networks/cloud-metadata.ts";
import { nameOf, specName } from "../../../model/object-name.ts";
import { stackOfSpec } from "../../../model/releases.ts";
import { checkNotServed } from "../certificates/secret-in-use.ts";
import { checkUserCertificate } from "../certificates/user-certificates.ts";
import { checkRollback, checkServiceEdit } from "../data/handover/check-edit.ts";
import { endHolds, holdBack } from "../data/handover/hold-back.ts";
import { takeOverAlone } from "../data/handover/take-over.ts";
import { inheritedState, rememberRemoval } from "../data/managed/removed-services.ts";
import { checkNotForRepository } from "../data/repository/spec.ts";
import { appliedVolumesOf, checkChangedDrivers } from "../data/volumes/changed-drivers.ts";
import { volumeWarnings } from "../data/volumes/volume-warnings.ts";
import { compareStates } from "../guard/compare-states.ts";
import { dataFindings } from "../guard/data-findings.ts";
import { downgradeFindings } from "../guard/downgrade-findings.ts";
import { guardedState } from "../guard/guarded-state.ts";
import { rollbackDataFindings } from "../guard/passed-over-data.ts";
import { replacedRunFindings } from "../guard/run-findings.ts";
import { restoreWarnings } from "../health/forecast/policy-warnings.ts";
import { admitSpec } from "../monitoring/autoscaler/admit-spec.ts";
import { keepClosed } from "../releases/keep-closed.ts";
import { recordManualChange } from "../releases/manual-changes.ts";
import { checkRouteClaims } from "../routes/claims.ts";
import { routeProtections } from "../routes/protections/admission.ts";
import { admitNewService, admitRemoval } from "../stacks/expiry/admit.ts";
import { servicesRouting } from "../stacks/file-versions/route-files.ts";
import { changeContent } from "./file-rollout.ts";

/** Checks writes to stacks that have an expiry time. */
const expiries: Admission = {
  beforeRequest(tx, requested, { stored }) {
    if (stored === undefined) admitNewService(tx, stackOfSpec(requested));
    return [];
  },
  beforeRemove: (tx, { spec }) => admitRemoval(tx, stackOfSpec(spec)),
};

const routes: Admission = {
  check: (view, id, spec) => checkRouteClaims(view, spec, id),
  checkFileRemoval: (view, kind, name) =>
    checkUnused(kind, name, servicesRouting(view, { kind, name })),
};

/**
 * A handover passes data from one service to another, as after a rename. A new service that may be a renamed one is
 * held back from running until a later write resolves the conflict, so that the two never write to the same data.
 */
const handovers: Admission = {
  beforeRequest: (tx, requested, { stored, isRollback }) =>
    stored && isRollback ? checkRollback(tx, stored, requested) : checkServiceEdit(tx, requested),
  afterCreate: (tx, id, { dockerDeploy }) => dockerDeploy && holdBack(tx, id, dockerDeploy),
  afterUpdate: (tx, { id }, { dockerDeploy }) => endHolds(tx, id, dockerDeploy),
  afterRemove: (tx, { id }) => endHolds(tx, id),
  record: (tx, service, { stored }) => takeOverAlone(tx, service, stored),
};

const volumes: Admission = {
  adjustRollback: (view, spec) => ({
    spec: withJoinedVolumes(spec, view.byName("service", specName(spec))?.spec),
    warnings: [],
  }),
  check(view, id, spec, { stored, isRollback }) {
    if (!isRollback) checkChangedDrivers(view, { id, spec }, stored?.spec ?? null);
  },
  record: (tx, service, { stored }) => ({
    warnings: volumeWarnings(tx, service, stored?.spec ?? null),
    ...appliedVolumesOf(service.spec, stored),
    ...failoverMountsOf(stored ?? dataOwnerNamed(tx, nameOf(service))),
    ...(stored ? {} : inheritedState(tx, nameOf(service))),
  }),
  recordRemoval: rememberRemoval,
  checkFileRemoval: (view, table, name) => table === "secret" && checkNotForRepository(view, name),
};

const restorePolicies: Admission = {
  record: (tx, service, _before, nowMs) => ({ warnings: restoreWarnings(tx, service, nowMs) }),
};

const cloudMetadata: Admission = {
  record: (_tx, { spec }, { stored, isRollback }) => metadataDefaultOf(spec, stored, isRollback),
};

const certificates: Admission = {
  checkSecret: checkUserCertificate,
  checkFileRemoval: (view, table, name, nowMs) =>
    table === "secret" && checkNotServed(view, name, nowMs),
};

/** Records changes that a user makes directly, instead of through a deploy. */
const manualChanges: Admission = {
  afterUpdate: (tx, { spec }, { byHand }, nowMs) =>
    recordManualChange(tx, "service", spec, byHand, nowMs),
  beforeRemove: (tx, { spec }, byHand, nowMs) =>
    recordManualChange(tx, "service", spec, byHand, nowMs),
};

/** Compares the cluster before and after a write to find harmful effects, such as a site losing its route. */
const changeGuard: Admission = {
  adjustRollback: keepClosed,
  beginComparison(tx, previous, nowMs) {
    const before = guardedState(tx);
    return (isRollback, isDeploy) => {
      const requested = [...tx.all("service")].flatMap(({ id, spec, pendingDelete }) =>
        spec && !pendingDelete && spec !== previous.get("service", id)?.spec ? spec : [],
      );
      const ofData = isRollback
        ? rollbackDataFindings(previous, requested)
        : dataFindings(previous, { requested, isWholeStack: false });
      const ofImages = isRollback
        ? []
        : downgradeFindings(previous, requested, { nowMs, isDeploy });
      const findings = [...ofData, ...ofImages, ...replacedRunFindings(previous, tx)];
      return compareStates(tx, before, guardedState(tx), { nowMs, isRollback, findings });
    };
  },
};

/** The platform's admission hooks, which validate and amend writes of services, secrets and configs. */
export const admissions: readonly Admission[] = [
  expiries,
  { adjust: admitSpec },
  routes,
  routeProtections,
  handovers,
  volumes,
  restorePolicies,
  cloudMetadata,
  certificates,
  manualChanges,
  changeGuard,
  { changeContent },
];
