/**
 * Shell lines that bind-mount a folder so that no path through it follows a symlink. A program can then walk a tree that
 * a container is changing, without being led to other files of the host. The arguments are shell words.
 */
export function bindWithoutSymlinks(source: string, target: string, access: string): string {
  // A kernel before 5.10 ignores the option without an error.
  return `mount -n -o "bind,nodev,nosuid,noexec,nosymfollow,${access}" ${source} ${target}
case $(findmnt -no VFS-OPTIONS -M ${target}) in
  *nosymfollow*) ;;
  *) echo 'the mount option nosymfollow is not supported: upgrade to Linux 5.10 or later' >&2; exit 1 ;;
esac`;
}
