import { findOutages } from "../../../api/wire/outages.ts";
import type { ReleaseJson } from "../../../api/wire/release.ts";
import type { Cluster } from "../state/cluster.ts";
import type { Health } from "../state/health.ts";

/** The newest release of the stack that has succeeded, among those with a number below `below`. */
export function lastSuccessfulRelease(
  releases: readonly ReleaseJson[],
  stack: string,
  below = Infinity,
): ReleaseJson | undefined {
  return releases
    .filter(
      (release) =>
        release.Stack === stack && release.State === "deployed" && release.Number < below,
    )
    .sort((a, b) => b.Number - a.Number)[0];
}

/** The display status of a release. `releases` must contain all releases of the stack. */
export function releaseHealth(
  release: ReleaseJson,
  releases: readonly ReleaseJson[],
  services: Cluster["services"],
): Health {
  const { State: text, Stack } = release;
  if (text === "failed") return { tone: "bad", text };
  if (text !== "deployed") return { tone: "busy", text };
  if (lastSuccessfulRelease(releases, Stack)?.Number !== release.Number)
    return { tone: "idle", text: "replaced" };
  const isServing = findOutages(release, services.values()).length === 0;
  return isServing ? { tone: "good", text: "serving" } : { tone: "bad", text: "not serving" };
}

/** The services, secrets and configs that a release has created (+), removed (−) or changed. */
export function changedNames({ Stack, Services, Secrets, Configs }: ReleaseJson): string[] {
  const short = (name: string) =>
    name.startsWith(`${Stack}_`) ? name.slice(Stack.length + 1) : name;
  const signs = { create: "+ ", remove: "− ", update: "", retry: "", record: "" };
  const files = (noun: string, list: ReleaseJson["Secrets"]) =>
    list.flatMap(({ Name, Outcome }) => (Outcome === "changed" ? `${noun} ${short(Name)}` : []));
  return [
    ...Services.flatMap(({ Name, Action }) =>
      Action === "keep" ? [] : signs[Action] + short(Name),
    ),
    ...files("secret", Secrets),
    ...files("config", Configs),
  ];
}
