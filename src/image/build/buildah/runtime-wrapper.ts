import { variableTarget } from "../dockerfile/mounts.ts";
import { copiedMountPrefix, mountPrefix } from "../dockerfile/rewrite.ts";

export interface WrapperSettings {
  /** Rewrites the bundle for a user namespace. It may be empty. */
  readonly remapCommand: readonly string[];
  /** The name of this build's folders, which no Dockerfile can guess. */
  readonly buildName: string;
}

// Before 1.37, a volume is a bind mount without further options, or an overlay. No other mount is an overlay.
const volumeMount = String.raw`\{"destination":"[^"]*","type":("bind","source":"[^"]*","options":\["bind"\]|"overlay"[^}]*)\}`;

/**
 * Pure: a shell script that buildah calls in place of runc, in the folder of the bundle. It makes a step's mounts those
 * of Docker (decision 0046). Buildah writes config.json as one line, in which quotes inside of texts are escaped.
 */
export function runtimeWrapper(settings: WrapperSettings): string {
  const remap = settings.remapCommand.map(quoted).join(" ");
  return String.raw`#!/bin/sh
set -e
# Prints the sources of the bind mounts whose targets begin with $1.
sources() {
  grep -o '"destination":"'"$1"'[^"]*","type":"bind","source":"[^"]*' config.json | cut -d '"' -f 12
}
case " $* " in
*" create "*)
  ${sourceCheck(settings.buildName)}
  # What a step writes to a bind mount must not reach later steps.
  sources ${copiedMountPrefix} | while read -r source; do
    copy=$(mktemp -d "$PWD/copy-XXXXXX")/content
    cp -aH "$source" "$copy"
    sed -i -E 's|"${copiedMountPrefix}(/[^"]*","type":"bind","source":")[^"]*|"${mountPrefix}\1'"$copy|" config.json
  done
  sources '${mountPrefix}/*${variableTarget}' | while read -r source; do
    sed -i 's|\],"cwd":|,\n&|' config.json
    { head -n 1 config.json; cat "$source"; tail -n +2 config.json; } | tr -d '\n' > with-variable
    cat with-variable > config.json
  done
  # Drop the mounts that discard changes in a VOLUME, and the one in /run. Give the others their real targets.
  sed -i -E -e 's#,${volumeMount}##g' -e 's#${volumeMount},##' \
    -e 's|,\{"destination":"/run/\.containerenv"[^}]*\}||' \
    -e 's#("destination":")(${mountPrefix}|${copiedMountPrefix})/+#\1/#g' config.json
  if grep -qF '"type":"overlay"' config.json; then
    echo "cannot run a step with a VOLUME that has a quote or a brace in its path" >&2
    exit 1
  fi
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

// Buildah has bound each source into the bundle by now, so the table of mounts shows where it really lies, whatever
// links have led there. That must be in the overlay of a stage or image, or in one of these places.
function sourceCheck(buildName: string): string {
  const places = [
    `/${buildName}/(context(/|$)|hosts$|resolv[.]conf$)`,
    "/cache/tmp/buildah-cache[^/]*/[0-9a-f]+(/|$)",
    // Buildah's own files for a step, and its secrets, lie in folders with random names.
    "/cache/tmp/buildah[0-9]+/.",
    "/cache/(storage|run)/overlay-containers/[0-9a-f]+/userdata/.",
  ];
  return `mounts=$(findmnt -rn -o TARGET,MAJ:MIN,FSTYPE,FSROOT)
  printf '%s\\n' "$mounts" | awk -v places='${places.join("|")}' '
    $1 ~ "/buildah-bind-target-[0-9]+$" { if ($4 !~ places) needed[$2] }
    $1 !~ "/buildah-bind-target-" && $3 == "overlay" && $1 ~ "/cache/(storage|tmp)/.*/merged?$" { own[$2] }
    END { for (device in needed) if (!(device in own)) exit 1 }' || {
    echo "the source of a mount is a link that leads out of its stage or context; name the link's target instead" >&2
    exit 1
  }`;
}

function quoted(word: string): string {
  return `'${word.replaceAll("'", "'\\''")}'`;
}
