import type { HostOutage } from "../../../../../../src/gen/skep/HostOutage.ts";
import { timestampMs, toTimestamp } from "../../../../../../src/model/time.ts";
import {
  type HostObservation,
  nextOutage,
} from "../../../../../../src/platform/backups/manager/auto-restore/next-outage.ts";
import { aVolume } from "../../../../../support/fakes/states.ts";
import { having, table } from "../../../../../support/tables.ts";

// All times are in seconds. It is now 1,000, and restore-after is 60.
const at = (seconds: number) => toTimestamp(seconds * 1000);

interface Case {
  readonly termStart?: number;
  readonly seen?: number;
  readonly isAnswering?: boolean;
  /** The silence of each manager that answers. */
  readonly managers?: Record<string, number>;
  readonly leaseSeconds?: number;
  readonly sets?: readonly string[];
  readonly stored?: Partial<HostOutage>;
  readonly failedAt?: number;
  readonly isRepositoryUnavailable?: boolean;
  /** When the host of each manager was off. */
  readonly off?: Record<string, readonly [number, number]>;
}

function step(given: Case) {
  const { termStart = 100, seen, managers = { a: 900, b: 900 }, sets = ["abc"], stored } = given;
  const lease = {
    restoreAfterMs: (given.leaseSeconds ?? 60) * 1000,
    managerSets: sets.map((ids) => ({ nodeIds: [...ids] })),
  };
  const volume = aVolume({
    home: { lease },
    failure: {
      at: at(given.failedAt ?? 0),
      attempts: { isRepositoryUnavailable: given.isRepositoryUnavailable ?? false },
    },
    ...(stored && { outage: stored }),
  });
  const observation: HostObservation = {
    termStartMs: termStart * 1000,
    seenAtMs: seen && seen * 1000,
    silentMs: (1000 - (seen ?? termStart)) * 1000,
    isAnswering: given.isAnswering ?? false,
    clockOffsetMs: 0,
    downtimes: new Map(
      Object.entries(given.off ?? {}).map(([id, [from, until]]) => [
        id,
        { fromMs: from * 1000, untilMs: until * 1000 },
      ]),
    ),
    managerSilenceMs: new Map(Object.entries(managers).map(([id, time]) => [id, time * 1000])),
  };
  const { outage, isDue } = nextOutage(volume, 60_000, observation, 1_000_000);
  return {
    isDue,
    isFenced: outage.isFenced,
    isWritten: outage !== volume.outage,
    due: outage.dueAt && timestampMs(outage.dueAt) / 1000,
    lastSeen: timestampMs(outage.lastSeenAt) / 1000,
    unobserved: outage.unobservedMs / 1000,
  };
}

const waiting = { lastSeenAt: at(500), checkedAt: at(530), dueAt: at(560) };
const begun = { ...waiting, isFenced: true, triedNodeIds: ["x"] };

table("the wait for a host", step, {
  "goes on": [{ seen: 941 }, having({ isDue: false, isFenced: false, due: 1001, lastSeen: 941 })],
  ends: [{ seen: 940 }, having({ isDue: true, isFenced: true })],
  "lasts as long as the lease that the node may hold": [
    { seen: 900, leaseSeconds: 600 },
    having({ isDue: false, due: 1500 }),
  ],
  "lasts until a majority of the managers has been silent": [
    { seen: 900, managers: { a: 900, b: 10, c: 20 } },
    having({ isDue: false, due: 1040 }),
  ],
  "has no end without such a majority": [
    { seen: 900, managers: { a: 900 } },
    having({ isDue: false, due: null }),
  ],
  "needs a majority of each set that the node may know": [
    { seen: 900, sets: ["abc", "cde"] },
    having({ isDue: false, due: null }),
  ],
  "begins anew with a leader, and the time without one counts as loss": [
    { termStart: 990, stored: waiting },
    having({ isDue: false, due: 1050, lastSeen: 500, unobserved: 460 }),
  ],
  "adds no loss once the lease has expired": [
    { termStart: 990, stored: { ...waiting, isFenced: true } },
    having({ isDue: false, isFenced: true, unobserved: 0 }),
  ],
  "assumes that the host has served until the term began, unless a leader has recorded its loss": [
    { termStart: 990 },
    having({ lastSeen: 990 }),
  ],
  "dates the loss from a power cut of most managers": [
    { termStart: 990, off: { a: [200, 900], b: [205, 950] } },
    having({ isDue: false, lastSeen: 205, unobserved: 0 }),
  ],
  "counts the time after a power cut that the lease may have outlasted": [
    { termStart: 990, off: { a: [200, 230], b: [200, 950] } },
    having({ lastSeen: 200, unobserved: 760 }),
  ],
  "ignores a power cut of a minority": [
    { termStart: 990, off: { a: [200, 900] } },
    having({ lastSeen: 990 }),
  ],
  "does not count a power cut during the wait": [
    { termStart: 990, stored: waiting, off: { a: [540, 900], b: [540, 900] } },
    having({ lastSeen: 500, unobserved: 10 }),
  ],
  "is not repeated for another attempt": [
    { termStart: 990, stored: begun, failedAt: 995 },
    having({ isDue: true }),
  ],
  "is followed by a backoff once a node has failed twice": [
    { stored: { ...begun, triedNodeIds: ["x", "y", "x"] }, failedAt: 995 },
    having({ isDue: false, due: 1010 }),
  ],
  "is followed by a minute at most while the repository is away": [
    {
      stored: { ...begun, triedNodeIds: [..."xxxxxxxx"] },
      failedAt: 995,
      isRepositoryUnavailable: true,
    },
    having({ isDue: false, due: 1055 }),
  ],
  "also holds back a retry, if restore-after was raised": [
    { stored: { ...begun, lastSeenAt: at(950) }, failedAt: 995, leaseSeconds: 30 },
    having({ isDue: false, due: 1010 }),
  ],
  "starts over when the host answers": [
    { seen: 1000, isAnswering: true, stored: begun },
    having({ isDue: false, isFenced: false }),
  ],
  "causes no writes while the host answers": [
    { seen: 1000, isAnswering: true, stored: { isAnswering: true } },
    having({ isWritten: false }),
  ],
  "causes no writes once it is over": [
    { seen: 500, stored: { ...waiting, isFenced: true } },
    having({ isDue: true, isWritten: false }),
  ],
});
