import type { TestImageOptions } from "../images/test-image.ts";
import { until } from "../until.ts";
import { sorted, tasksOf } from "./test-cluster.ts";
import type { TestDaemon } from "./test-daemon.ts";

/**
 * A server whose behaviour follows $VERSION. "bad…" exits at once, and "late" after 4 s. With a volume at /data, a
 * version refuses the files of a later one. With a folder at /dependency, it runs only while the file "password" there
 * has its $PASSWORD; with $WAITS, also while that file is empty. It fails while the file $FAULT is not empty. With
 * $PERIODIC, it exits with 0.
 */
export const versionedImage: TestImageOptions = {
  tag: "skep-versioned",
  cmd: ["/bin/sh", "/serve.sh"],
  files: {
    "serve.sh": `trap exit TERM
case $VERSION in bad*) exit 1;; late) sleep 4; exit 1;; esac
if [ -d /data ]; then
  [ "$(cat /data/format || echo 0)" -le "$VERSION" ] || exit 1
  echo "$VERSION" >/data/format
fi
[ ! -s "$FAULT" ] || exit 1
[ -z "$PERIODIC" ] || exit 0
while [ -d /dependency ]; do
  case "$WAITS:$(cat /dependency/password)" in *:"$PASSWORD"|yes:) ;; *) exit 1;; esac
  sleep 1 & wait
done
sleep 100000 & wait
`,
  },
};

/** The running tasks of a service with that image and this version. */
export async function tasksOfVersion(
  daemon: TestDaemon,
  service: string,
  version: string,
): Promise<string[]> {
  const tasks = (await tasksOf(daemon, service)).filter(
    ({ Status, DesiredState, Spec }) =>
      Status.State === "running" &&
      DesiredState === "running" &&
      Spec.ContainerSpec?.Env?.includes(`VERSION=${version}`),
  );
  return sorted(tasks.map(({ ID }) => ID));
}

export async function untilServing(
  daemon: TestDaemon,
  service: string,
  version: string,
  count: number,
): Promise<void> {
  await until(
    `${count} tasks of ${service} at version ${version}`,
    90_000,
    async () => (await tasksOfVersion(daemon, service, version)).length === count,
    200,
  );
}
