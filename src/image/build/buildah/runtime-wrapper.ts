import { mountPrefix } from "../dockerfile/rewrite.ts";

/**
 * A shell script that buildah calls in place of runc, in the folder of the bundle. It keeps mounts from changing the
 * image: buildah by itself leaves some mount points behind, and deletes whatever the image had below others.
 */
export const runtimeWrapper = String.raw`
root() { realpath "$(sed -E 's|.*"root":\{"path":"([^"]*)".*|\1|' config.json)"; }

case " $* " in
*" create "*)
  # Give mounts their real targets, and drop the one for which an image would get a folder /run.
  sed -i -E -e 's|("destination":")${mountPrefix}/+|\1/|g' \
    -e 's|,\{"destination":"/run/\.containerenv"[^}]*\}||' config.json || exit
  root=$(root) || exit
  { grep -o '"destination":"[^"]*' config.json | cut -d '"' -f 4; echo /etc; } | while read -r target; do
    [ -e "$root$target" ] || realpath -ms "$root$target"
  done > new-mount-points
  ;;
*" delete "*)
  runc "$@" || exit
  # The step's processes have ended, so no path can change between its check and its removal.
  root=$(root) || exit
  while read -r path; do
    case $path in "$root"/*) ;; *) continue ;; esac
    [ "$(realpath -qe "$path")" = "$path" ] || continue
    if [ -d "$path" ]; then rmdir --ignore-fail-on-non-empty "$path"; elif [ ! -s "$path" ]; then rm "$path"; fi
  done < new-mount-points
  exit 0
  ;;
esac
exec runc "$@"
`;
