/** Something that a client can offer to its user. `rest/access/actions.ts` says what each does. */
export type ActionName =
  | `service.${"update" | "scale" | "rollback" | "pause"}`
  | `stack.${"create" | "deploy" | "rollback" | "undo" | "remove"}`
  | `${"network" | "secret" | "config"}.${"create" | "remove"}`
  | `volume.${"move" | "backup" | "restore"}`
  | `node.${"update" | "remove"}`
  | "config.read"
  | "task.exec"
  | "swarm.check";

/**
 * The most `action` parameters in one GET /access/actions, which is not part of Docker's API. Each is "ACTION" or
 * "ACTION:OBJECT". The response lists those that the caller's rights allow.
 */
export const actionsMax = 40;
