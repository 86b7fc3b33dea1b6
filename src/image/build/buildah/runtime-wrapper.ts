import { variableTarget } from "../dockerfile/mounts.ts";
import { copiedMountPrefix, mountPrefix } from "../dockerfile/rewrite.ts";

export interface WrapperSettings {
  /** Rewrites the bundle for a user namespace. It may be empty. */
  readonly remapCommand: readonly string[];
  /** Whether this version of buildah follows a link in the source of a mount as the host reads it. */
  readonly followsLinks: boolean;
}

// Before 1.37, a volume is a bind mount without further options, or an overlay over the folder of the same name.
const volumeMount = String.raw`\{"destination":"([^"]*)","type":("bind","source":"[^"]*","options":\["bind"\]|"overlay"[^}]*lowerdir=[^"]*/merged\1[",][^}]*)\}`;

// Buildah has bound each source into the bundle by now, so only the table of mounts knows where it came from. That must
// be a stage, the context, a cache or a secret.
const checkSources = `stages=$(findmnt -rn -t overlay -o MAJ:MIN,TARGET | sed -n 's| .*/cache/storage/overlay/[^/]*/merged$||p')
  { sources ${mountPrefix}; sources ${copiedMountPrefix}; } | while read -r source; do
    place=$(findmnt -rn -o MAJ:MIN,FSROOT -T "$source" | tail -n 1)
    case $place/ in */work/*/context/* | */cache/tmp/buildah-cache*/* | */cache/storage/overlay-containers/*) continue ;; esac
    echo "$stages" | grep -qxF "$(echo "$place" | cut -d ' ' -f 1)" && continue
    echo "the source of a mount is a link that leads out of its stage or context; name the link's target instead" >&2
    exit 1
  done`;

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
  ${settings.followsLinks ? checkSources : ""}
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

function quoted(word: string): string {
  return `'${word.replaceAll("'", "'\\''")}'`;
}
