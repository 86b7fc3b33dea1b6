import { backUpVolume } from "../../operations/volumes/back-up-volume.ts";
import { restoreVolume } from "../../operations/volumes/restore-volumes.ts";
import { transferVolume } from "../../operations/volumes/transfer-volume.ts";
import { flagField, textField } from "./fields.ts";
import type { JsonRoute } from "./route.ts";

const detached = { detach: true };

/** The changes of the volume `name`. None waits, because the volume's page shows the progress and any failure. */
export const volumeRoutes: Readonly<Record<string, JsonRoute>> = {
  "/console/volume/move": async ({ session, body }) => {
    await transferVolume(
      session,
      "move",
      textField(body, "name"),
      textField(body, "node"),
      detached,
    );
  },
  "/console/volume/backup": async ({ session, body }) =>
    backUpVolume(session, textField(body, "name"), detached),
  // `at` and `volumes` are those of the plan that the user has confirmed.
  "/console/volume/restore": async ({ session, body }) => {
    const query = {
      at: textField(body, "at"),
      volumes: textField(body, "volumes"),
      giveUpHost: flagField(body, "giveUpHost") ? 1 : undefined,
    } as const;
    return restoreVolume(session, { name: textField(body, "name"), query }, detached);
  },
};
