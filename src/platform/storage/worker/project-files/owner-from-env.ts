import type { Owner } from "../../../../api/syntax/project-files/archive.ts";

/** Environment variables that tell images which start as root which user and group to switch to. */
const variables = [
  ["PUID", "PGID"],
  ["USER_UID", "USER_GID"],
  ["USERMAP_UID", "USERMAP_GID"],
  ["USER_ID", "GROUP_ID"],
  ["UID", "GID"],
] as const;

/** The user specified by a container's environment. Only PUID is accepted without its group variable. */
export function ownerFromEnv(env: readonly string[]): Owner | undefined {
  const idOf = (name: string) => {
    const text =
      env.findLast((entry) => entry.startsWith(`${name}=`))?.slice(name.length + 1) ?? "";
    return /^\d{1,9}$/.test(text) ? Number(text) : undefined;
  };
  for (const [user, group] of variables) {
    const uid = idOf(user);
    const gid = idOf(group) ?? (user === "PUID" ? uid : undefined);
    if (uid !== undefined && gid !== undefined) return { uid, gid };
  }
  return undefined;
}
