import { stackLabel } from "../../../../api/syntax/stack-label.ts";
import { backupLabels } from "../../../../api/syntax/volume-labels.ts";
import type { Volume } from "../../../../gen/skep/Volume.ts";
import type { VolumeOwner } from "../../../../gen/skep/VolumeOwner.ts";
import { hasBackupSchedule } from "../../../../model/backups/backup-labels.ts";
import { stackOfSpec } from "../../../../model/releases.ts";
import type { StoreView } from "../../../../store/store-view.ts";
import { mountLabels, usersOf } from "./volume-tasks.ts";

const nobody: VolumeOwner = { stack: "", claim: "CLAIM_USE" };

/** The stack to which a volume belongs; "" for none. */
export function ownerOf(view: StoreView, volume: Volume): string {
  return (volume.owner ?? initialOwner(view, volume)).stack;
}

/** Recomputes the volume's owning stack, after a change to the services that mount it. */
export function withOwner(view: StoreView, volume: Volume): Volume {
  const owner = volume.owner ?? initialOwner(view, volume);
  return { ...volume, owner: nextOwner(owner, claimsOn(view, volume)) };
}

/**
 * A stronger claim takes over at once. An equal claim takes over only when the owner no longer mounts the
 * volume. Ownership that rests only on mounting it (CLAIM_USE) ends with the mount.
 */
export function nextOwner(owner: VolumeOwner, claims: readonly VolumeOwner[]): VolumeOwner {
  const isPresent = claims.some(({ stack }) => stack === owner.stack);
  if (isPresent) return strongest([owner, ...claims]);
  return strongest(owner.claim === "CLAIM_USE" ? claims : [...claims, owner]);
}

// For a record without an owner: a new one, or one that was stored before volumes had owners. The first reconcile stores the result.
function initialOwner(view: StoreView, volume: Volume): VolumeOwner {
  const stack = volume.labels[stackLabel] ?? volume.ownLabels[stackLabel];
  const named = volume.users
    .map(({ service }) => claimOf(volume, stackOfSpec(view.byName("service", service)?.spec)))
    .filter(({ claim }) => claim === "CLAIM_NAME");
  return nextOwner(
    stack ? { stack, claim: "CLAIM_LABEL" } : strongest(named),
    claimsOn(view, volume),
  );
}

function claimsOn(view: StoreView, volume: Volume): VolumeOwner[] {
  const users = usersOf(view, volume);
  const claims = users.map((user) =>
    claimOf(volume, stackOfSpec(user.service.spec), mountLabels(user, volume)[stackLabel]),
  );
  // Merely mounting a volume does not make a stack its owner if somebody else has scheduled its backups.
  const isScheduledByOther =
    hasBackupSchedule(volume.labels) &&
    !users.some((user) => backupLabels.schedule in mountLabels(user, volume));
  if (!isScheduledByOther) return claims;
  const isNewStack = (stack: string) => stack !== "" && stack !== volume.owner?.stack;
  return claims.filter(({ stack, claim }) => claim !== "CLAIM_USE" || !isNewStack(stack));
}

function claimOf({ name }: Volume, stack: string, label?: string): VolumeOwner {
  if (label) return { stack: label, claim: "CLAIM_LABEL" };
  return { stack, claim: name.startsWith(`${stack}_`) ? "CLAIM_NAME" : "CLAIM_USE" };
}

// From strongest to weakest: the stack label, the longest stack name that prefixes the volume's name, use by a
// service without a stack (an administrator's), and any other use. The first of equal claims wins.
function strongest(claims: readonly VolumeOwner[]): VolumeOwner {
  const strength = ({ stack, claim }: VolumeOwner): number =>
    ({
      CLAIM_LABEL: Number.MAX_SAFE_INTEGER,
      CLAIM_NAME: 1 + stack.length,
      CLAIM_USE: Number(stack === ""),
    })[claim];
  return claims.toSorted((a, b) => strength(b) - strength(a))[0] ?? nobody;
}
