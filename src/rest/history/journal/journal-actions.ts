import type { JournalKind } from "../../../api/wire/history.ts";
import type { TargetKind } from "../../../platform/problems/model/journal-api.ts";
import type { JsonObject } from "../../translate/fields/json-object.ts";

/** Describes how the journal (the swarm's change history) records and displays the requests of one route. */
export interface JournalAction {
  /** The kind of object that the path or body names. Containers are recorded only if they belong to a task. */
  readonly target?: TargetKind | "container";
  /** Derives the target's name, if the path names only a part of the target. */
  readonly refOf?: (name: string) => string;
  /** The message template. % is replaced by the target's name. */
  readonly text: string;
  /** The default is "change". */
  readonly kind?: JournalKind;
  readonly isForAdmins?: true;
  /** The parameters of the path or query to record. */
  readonly parameters?: readonly string[];
  /** Extracts the body fields to record. Must never return a value that may be secret. */
  readonly details?: (body: JsonObject) => Record<string, string>;
}

/** Records only the command's first word, cut at any "=", because arguments and values may be secret. */
const programDetails = (body: JsonObject) => ({
  program: body.texts("Cmd")[0]?.split(/[\s=]/)[0] ?? "",
});
const rightsDetails = (body: JsonObject) => ({
  rights: body.texts("Rights").join(", "),
  granted: body.texts("Grant").join(", "),
  revoked: body.texts("Revoke").join(", "),
  // A count of 0 becomes "", and empty details are not recorded.
  "new keys": String(body.texts("Keys").length + body.texts("AddKeys").length || ""),
  "removed keys": String(body.texts("RemoveKeys").length || ""),
});
const actionWithDefaults =
  (common: Partial<JournalAction>) =>
  (text: string, more?: Partial<JournalAction>): JournalAction => ({ ...common, text, ...more });
const service = actionWithDefaults({ target: "service" });
const task = actionWithDefaults({ target: "task" });
const container = actionWithDefaults({ target: "container" });
const stack = actionWithDefaults({ target: "stack" });
const volume = actionWithDefaults({
  target: "volume",
  parameters: ["node", "copy", "at", "action", "path"],
});
const setting = actionWithDefaults({ isForAdmins: true });

/**
 * The routes that the journal records, by method and pattern. Deploys and rollbacks are recorded via their releases.
 */
export const journalActions: Readonly<Record<string, JournalAction>> = {
  "POST /services/create": service("Service % was created"),
  "POST /services/{id}/update": service("Service % was changed by hand", {
    parameters: ["rollback"],
  }),
  "DELETE /services/{id}": service("Service % was removed"),
  "POST /services/{id}/rebalance": service("Service % was rebalanced"),
  "POST /services/{id}/pause": service("The update of service % was paused"),
  "POST /services/{id}/resume": service("The update of service % was resumed"),
  "POST /services/{id}/stop": service("Service % was stopped"),
  "POST /services/{id}/start": service("Service % was started"),
  "POST /services/{id}/run": service("A one-off task of service % was run", {
    details: programDetails,
  }),
  "POST /services/{id}/trigger": service("A run of service % was started"),
  "POST /swarm/runs/{name}/cancel": service("A run of service % was cancelled", {
    parameters: ["name"],
    refOf: (run) => run.replace(/-\w+$/, ""),
  }),
  "POST /tasks/{id}/exec": task("A command was run in task %", { details: programDetails }),
  "POST /tasks/{id}/debug": task("Task % was opened for debugging", {
    details: (body) => ({ image: body.text("Image"), ...programDetails(body) }),
  }),
  "POST /tasks/{id}/forward": task("A port of task % was forwarded", { parameters: ["port"] }),
  "POST /containers/{id}/exec": container("A command was run in task %", {
    details: programDetails,
  }),
  "POST /containers/{id}/kill": container("Task % was sent a signal", { parameters: ["signal"] }),
  "POST /containers/{id}/stop": container("The container of task % was stopped"),
  "POST /containers/{id}/restart": container("The container of task % was restarted"),
  "POST /containers/{id}/pause": container("The container of task % was paused"),
  "POST /containers/{id}/unpause": container("The container of task % was unpaused"),
  "POST /containers/{id}/update": container("The container of task % was changed"),
  "PUT /containers/{id}/archive": container("Files were copied into task %", {
    parameters: ["path"],
  }),
  "DELETE /containers/{id}": container("The container of task % was removed"),
  ...secretOrConfigActions("secret", "Secret"),
  ...secretOrConfigActions("config", "Config"),
  "POST /networks/create": { target: "network", text: "Network % was created" },
  "POST /networks/{id}/update": { target: "network", text: "The encryption of network % was set" },
  "DELETE /networks/{id}": { target: "network", text: "Network % was removed" },
  "POST /networks/prune": { text: "Unused networks were removed" },
  "POST /stacks/{name}/variables": stack("Variables of stack % were changed", {
    details: (body) => ({
      set: body.keys("Set").join(", "),
      unset: body.texts("Unset").join(", "),
    }),
  }),
  "POST /stacks/{name}/cancel": stack("The deploy of stack % was cancelled", { kind: "release" }),
  "DELETE /stacks/{name}/objects": stack("Stack % was removed"),
  "DELETE /stacks/{name}": stack("Stack % was removed with its volumes"),
  "POST /routes/maintenance": { target: "site", text: "The maintenance of % began" },
  "DELETE /routes/maintenance": { target: "site", text: "The maintenance of % ended" },
  "POST /swarm/volumes/{name}/move": volume("A move of volume % was started"),
  "POST /swarm/volumes/{name}/use": volume("Another copy of volume % was chosen", {
    kind: "restore",
  }),
  "POST /swarm/volumes/{name}/restore": volume("A restore of volume % was started", {
    kind: "restore",
  }),
  "POST /swarm/volumes/{name}/restore/{target}": volume(
    "A restore into volume % was started, from the backup of another",
    { kind: "restore", parameters: ["name", "node", "at"] },
  ),
  "POST /swarm/volumes/{name}/backup": volume("A backup of volume % was started"),
  "POST /swarm/volumes/{name}/fetch": volume("Files were fetched from a backup of volume %"),
  "POST /swarm/volumes/{name}/files": volume("Files of volume % were accessed"),
  "POST /swarm/volumes/{name}/copies/{copy}/files": volume("Files of a copy of volume % were read"),
  "POST /swarm/volumes/{name}/copies/{copy}/restore/{target}": volume(
    "A restore into volume % was started, from a stale copy of another",
    { kind: "restore", parameters: ["name", "copy", "node"] },
  ),
  "DELETE /swarm/volumes/{name}": volume("Data of volume % was removed"),
  "DELETE /swarm/volumes/{name}/backups": volume("The backups of volume % were deleted"),
  "POST /swarm/volumes/prune": { text: "Unused copies of volumes were removed" },
  "DELETE /volumes/{name}": volume("Volume % was removed"),
  "POST /nodes/{id}/update": { target: "node", kind: "node", text: "Node % was changed" },
  "DELETE /nodes/{id}": { target: "node", kind: "node", text: "Node % was removed" },
  "POST /swarm/init": { text: "The swarm was started with one manager" },
  "POST /swarm/restore": { kind: "restore", text: "The swarm was restored from a file" },
  "POST /swarm/repository/restore": {
    kind: "restore",
    text: "The swarm was restored from its repository",
  },
  "POST /swarm/update": { text: "The swarm's settings were changed" },
  "POST /swarm/addresses": {
    text: "A floating address was added",
    details: (body) => ({ address: body.text("Address") }),
  },
  "DELETE /swarm/addresses/{name}": { text: "The floating address % was removed" },
  "POST /swarm/site-ca/rotate": { text: "The authority of the sites' certificates was replaced" },
  "POST /swarm/users/{name}/create": setting("User % was added", { details: rightsDetails }),
  "POST /swarm/users/{name}/update": setting("User % was changed", { details: rightsDetails }),
  "DELETE /swarm/users/{name}": setting("User % was removed"),
  "POST /swarm/acme": setting("The settings of ACME were changed"),
  "DELETE /swarm/acme": setting("ACME was turned off"),
  "POST /swarm/repository": setting("The settings of the repository were changed"),
  "DELETE /swarm/repository": setting("The repository was unset"),
  "POST /swarm/silence": {
    text: "Alerts were silenced",
    details: (body) => ({ kind: body.text("Kind"), name: body.text("Name") }),
  },
  "POST /swarm/unsilence": { text: "A silence of alerts was ended" },
  "POST /swarm/clock-reset": { text: "The swarm's clock was set back to the time of the nodes" },
  "POST /swarm/webhook": setting("The settings of the webhook were changed"),
  "DELETE /swarm/webhook": setting("The webhook was unset"),
  "POST /swarm/webhooks/{name}": {
    ...setting("The settings of a receiver of alerts were changed"),
    parameters: ["name"],
  },
  "DELETE /swarm/webhooks/{name}": {
    ...setting("A receiver of alerts was removed"),
    parameters: ["name"],
  },
  "POST /swarm/resume": { text: "The jobs and alerts of the restored swarm were released" },
};

function secretOrConfigActions(
  target: "secret" | "config",
  noun: string,
): Record<string, JournalAction> {
  return {
    [`POST /${target}s/create`]: { target, text: `${noun} % was created` },
    [`POST /${target}s/{id}/update`]: { target, text: `${noun} % was changed` },
    [`POST /${target}s/{id}/versions`]: { target, text: `${noun} % was changed` },
    [`DELETE /${target}s/{id}`]: { target, text: `${noun} % was removed` },
  };
}
