import type { Admission } from "../../../../manager/control/admission.ts";
import { checkUnused } from "../../../../manager/control/secrets-and-configs.ts";
import { failoverMountsOf } from "../../../../model/host-paths/failover-mounts.ts";
import { withJoinedVolumes } from "../../../../model/managed/joined-files.ts";
import { dataOwnerNamed } from "../../../../model/managed/records.ts";
import { metadataDefaultOf } from "../../../../model/networks/cloud-metadata.ts";
import { nameOf, specName } from "../../../../model/object-name.ts";
import { stackOfSpec } from "../../../../model/releases.ts";
import { checkNotForRepository } from "../../../backups/manager/repository/spec.ts";
import { admitNewService, admitRemoval } from "../../../deploys/manager/expiry/admit.ts";
import { changeContent } from "../../../deploys/manager/file-rollout.ts";
import { keepClosed } from "../../../deploys/manager/releases/keep-closed.ts";
import { recordManualChange } from "../../../deploys/manager/releases/manual-changes.ts";
import { compareStates } from "../../../guard/manager/compare-states.ts";
import { dataFindings } from "../../../guard/manager/data-findings.ts";
import { downgradeFindings } from "../../../guard/manager/downgrade-findings.ts";
import { guardedState } from "../../../guard/manager/guarded-state.ts";
import { rollbackDataFindings } from "../../../guard/manager/passed-over-data.ts";
import { replacedRunFindings } from "../../../guard/manager/run-findings.ts";
import { admitSpec } from "../../../monitoring/manager/autoscaler/admit-spec.ts";
import { restoreWarnings } from "../../../problems/manager/risks/policy-warnings.ts";
import { checkNotServed } from "../../../sites/manager/certificates/secret-in-use.ts";
import { checkUserCertificate } from "../../../sites/manager/certificates/user-certificates.ts";
import { checkRouteClaims } from "../../../sites/manager/routes/claims.ts";
import { routeProtections } from "../../../sites/manager/routes/protections/admission.ts";
import { servicesRouting } from "../../../sites/manager/routes/used-files.ts";
import { checkRollback, checkServiceEdit } from "../../../storage/manager/handover/check-edit.ts";
import { endHolds, holdBack } from "../../../storage/manager/handover/hold-back.ts";
import { takeOverAlone } from "../../../storage/manager/handover/take-over.ts";
import {
  inheritedState,
  rememberRemoval,
} from "../../../storage/manager/managed/removed-services.ts";
import {
  appliedVolumesOf,
  checkChangedDrivers,
} from "../../../storage/manager/volumes/changed-drivers.ts";
import { volumeWarnings } from "./volume-warnings.ts";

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
