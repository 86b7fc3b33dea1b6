import { mountPrefix } from "../dockerfile/rewrite.ts";

/**
 * Pure: a shell script that buildah calls in place of runc, in the folder of the bundle. It leaves mount points as
 * dockerd does: buildah by itself adds /run and /etc to an image, and deletes what it had below a `RUN --mount`.
 * `remapCommand` rewrites the bundle for a user namespace, and may be empty.
 */
export function runtimeWrapper(remapCommand: readonly string[]): string {
  const remap = remapCommand.map((word) => `'${word.replaceAll("'", "'\\''")}'`).join(" ");
  return String.raw`set -e
case " $* " in
*" create "*)
  # Give mounts their real targets, and drop the one in /run.
  sed -i -E -e 's|("destination":")${mountPrefix}/+|\1/|g' \
    -e 's|,\{"destination":"/run/\.containerenv"[^}]*\}||' config.json
  root=$(realpath "$(sed -E 's|.*"root":\{"path":"([^"]*)".*|\1|' config.json)")
  echo "$root" > root-path
  { grep -o '"destination":"[^"]*' config.json | cut -d '"' -f 4; echo /etc; } | while read -r target; do
    [ -e "$root$target" ] || echo "$target"
  done > new-mount-points
  ${remap}
  ;;
*" delete "*)
  runc "$@"
  read -r root < root-path
  # A remapped step has written through another mount of the same layers. A remount makes this one see the changes.
  ${remap && 'mount -o remount --options-mode=ignore "$root"'}
  # The step's processes have ended, so no path can change between its check and its removal.
  while read -r target; do
    path=$root$target
    [ -e "$path" ] && [ "$(realpath "$path")" = "$path" ] || continue
    case $target in
    /dev | /proc | /sys | /etc) rmdir --ignore-fail-on-non-empty "$path" ;;
    *) [ -d "$path" ] || [ -s "$path" ] || rm "$path" ;;
    esac
  done < new-mount-points
  exit
  ;;
esac
exec runc "$@"
`;
}
