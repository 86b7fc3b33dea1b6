import type { Owner } from "../../../api/syntax/project-files/archive.ts";

/** By these variables, images that start as root are told whom their program shall run as. */
const variables = [
  ["PUID", "PGID"],
  ["USER_UID", "USER_GID"],
  ["USERMAP_UID", "USERMAP_GID"],
  ["USER_ID", "GROUP_ID"],
  ["UID", "GID"],
] as const;

/** Pure: the user that the variables of a container name. Only PUID counts without its group. */
export function namedOwner(env: readonly string[]): Owner | undefined {
  const idOf = (name: string) => {
    const text = env.findLast((one) => one.startsWith(`${name}=`))?.slice(name.length + 1) ?? "";
    return /^\d{1,9}$/.test(text) ? Number(text) : undefined;
  };
  for (const [user, group] of variables) {
    const uid = idOf(user);
    const gid = idOf(group) ?? (user === "PUID" ? uid : undefined);
    if (uid !== undefined && gid !== undefined) return { uid, gid };
  }
  return undefined;
}
