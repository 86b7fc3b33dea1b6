import { type ComponentChildren, createContext } from "preact";
import { useContext } from "preact/hooks";
import { api } from "../api/daemon.ts";
import { useCluster } from "../state/live.ts";
import { useStore } from "../state/store.ts";
import { allowedError, KnownRights } from "../state/use-allowed.ts";
import { useLoaded } from "../state/use-polled.ts";
import { KnownProblems } from "../state/use-problems.ts";
import { staleNotes } from "./stale-notes.ts";

const StaleNotes = createContext<readonly string[]>([]);

/** Polls the rights and the problems once for all components. A failed poll leaves the last known ones in place. */
export function SharedPolls({ children }: { readonly children: ComponentChildren }) {
  const { daemon, problem } = useCluster();
  // A poll stops at a 403, so start again when the cluster becomes readable.
  const revision = String(problem === undefined);
  const rights = useLoaded(readRights, [daemon !== undefined], revision, 10_000);
  // A manager lists problems even if it cannot show the cluster for lack of a leader.
  const problems = useLoaded(readProblems, [(daemon ?? problem) !== undefined], revision, 3000);
  const lastError = useStore(allowedError);
  // The daemon is not asked about the actions of an administrator.
  const notes = staleNotes(
    problems,
    rights,
    rights.value?.includes("admin") ? undefined : lastError,
  );
  return (
    <KnownRights.Provider value={rights.value}>
      <KnownProblems.Provider value={problems.value ?? []}>
        <StaleNotes.Provider value={notes}>{children}</StaleNotes.Provider>
      </KnownProblems.Provider>
    </KnownRights.Provider>
  );
}

/** Says what on every page is not live. */
export function StaleBanner() {
  const { problem } = useCluster();
  const notes = useContext(StaleNotes);
  if (problem === undefined && notes.length === 0) return null;
  return (
    <div class="notice bad outage" role="alert">
      {problem ? (
        <>
          <strong>{problem.title}.</strong> This is the last known state; the console keeps trying.
          <p>{problem.detail}</p>
        </>
      ) : (
        notes.map((note) => <p key={note}>{note}</p>)
      )}
    </div>
  );
}

async function readRights(isConnected: boolean) {
  return isConnected ? (await api.system.whoAmI()).Rights : undefined;
}

async function readProblems(isLoggedIn: boolean) {
  return isLoggedIn ? (await api.swarm.problems()).Problems : undefined;
}
