import { child } from "../load/tree.ts";
import type { Draft } from "./draft.ts";

/** Without a command or input these end at once. Files use them as mere holders of volumes. */
const bareImage = /(^|\/)(busybox|alpine|debian|ubuntu|true)(:[^/]*|@.*)?$/;

/** Rewrites `restart`, and the lack of it, into a restart policy. */
export function rewriteRestart(draft: Draft, drafts: readonly Draft[]): void {
  const { fields, name, present } = draft;
  const { restart = "", deploy } = fields;
  const conditions = drafts.map((other) => other.fields.depends_on?.[name]?.condition);
  const isJob = deploy?.mode?.endsWith("-job") === true;
  const isAwaited = !isJob && conditions.includes("service_completed_successfully");
  const [isKnown, attempts] =
    /^(?:no|always|unless-stopped|on-failure(?::(\d+))?)?$/.exec(restart) ?? [];
  if (isKnown === undefined) return; // `checkProject` reports it.
  if (deploy?.restart_policy !== undefined) {
    delete fields.restart;
  } else if (restart === "no" || (isAwaited && restart === "")) {
    delete fields.restart;
    if (isAwaited || draft.takes("restart")) runOnce(draft);
  } else if (isAwaited) {
    delete fields.restart;
    draft.setDeploy({
      restart_policy: {
        condition: "on-failure",
        ...(attempts && { max_attempts: Number(attempts) }),
      },
    });
  } else if (
    restart === "" &&
    !isJob &&
    !conditions.includes("service_healthy") &&
    mayBeScript(draft)
  ) {
    const isRestarted =
      present !== undefined && (present.TaskTemplate.RestartPolicy?.Condition ?? "any") === "any";
    if (!isRestarted) fields.restart = "on-failure";
  }
}

// It gets no second attempt, so it must not begin while another node still pulls the image of its database.
function runOnce(draft: Draft): void {
  draft.setDeploy({ restart_policy: { condition: "none" } });
  for (const dependency of Object.values(draft.fields.depends_on ?? {}))
    dependency.condition ??= "service_started";
}

// Nothing shows that it is a server, so an end with 0 means that its work is done.
function mayBeScript({ fields, up, service }: Draft): boolean {
  const { deploy, healthcheck, command, entrypoint, build } = fields;
  const isServer =
    ["ports", "expose", "routes", "x-routes", "x-autoscale"].some((key) =>
      child(service.tree, key),
    ) ||
    (healthcheck?.test !== undefined && healthcheck.test[0] !== "NONE") ||
    (deploy?.mode ?? deploy?.replicas ?? deploy?.update_config ?? deploy?.["x-autoscale"]) !==
      undefined;
  const hasOwnWork = (command ?? entrypoint ?? build ?? up.profiles) !== undefined;
  return !isServer && (hasOwnWork || bareImage.test(fields.image ?? ""));
}
