export interface FileAccess {
  readonly uid: number;
  readonly gid: number;
  readonly mode: number;
}

/** Pure: the owner and mode that let a new task use a writable project file, without locking out another service. */
export function fileAccess(current: FileAccess, wanted: FileAccess, isShared: boolean): FileAccess {
  // A program that starts as root may have given the file to another user, and may still run.
  const { uid, gid } = wanted.uid === 0 ? current : wanted;
  const ownerBits = wanted.mode & 0o700;
  const openMode = wanted.mode | (ownerBits >> 3) | (ownerBits >> 6);
  const hasTwoUsers = current.uid !== 0 && current.uid !== uid;
  const isOpen = (current.mode & 0o777) === (openMode & 0o777);
  return { uid, gid, mode: isShared && (hasTwoUsers || isOpen) ? openMode : wanted.mode };
}
