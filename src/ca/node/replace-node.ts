/** The remedy in errors about node keys and certificates that cannot be repaired on this host. */
export const replaceNode =
  "leave with force and join again; if this is a manager, first demote and remove it on another one; if it is the only manager, first copy its data root, which has the newest state, and restore a backup instead of joining";
