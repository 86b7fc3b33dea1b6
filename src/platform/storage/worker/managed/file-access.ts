export interface FileAccess {
  readonly uid: number;
  readonly gid: number;
  readonly mode: number;
}

/** The owner and mode that let a new task use a writable project file without locking out another service. */
export function fileAccess(
  current: FileAccess,
  desired: FileAccess,
  isShared: boolean,
): FileAccess {
  // For a root task, keep the owner: a program that started as root may have chowned the file and still be running.
  const { uid, gid } = desired.uid === 0 ? current : desired;
  const ownerBits = desired.mode & 0o700;
  // Grants the owner's permissions to group and others too.
  const openMode = desired.mode | (ownerBits >> 3) | (ownerBits >> 6);
  const hasTwoUsers = current.uid !== 0 && current.uid !== uid;
  const isOpen = (current.mode & 0o777) === (openMode & 0o777);
  return { uid, gid, mode: isShared && (hasTwoUsers || isOpen) ? openMode : desired.mode };
}
