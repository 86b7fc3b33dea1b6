import type { TestImageOptions } from "./test-image.ts";

/**
 * A web server with its version at /, the same after a second at /cgi-bin/slow, and the container's host name at /host.
 * After SIGTERM it ends once all connected clients (states 01 and 03 in /proc/net/tcp) have their answers. Its files
 * are in memory, so that a busy disk does not delay answers.
 */
const scriptFor = (port: number): string => `mkdir -p /cgi-bin /dev/shm/www
rm -rf /www
ln -s /dev/shm/www /www
ln -sfn /cgi-bin /www/cgi-bin
cat > /cgi-bin/slow <<'END'
#!/bin/sh
sleep 1
printf 'Content-Type: text/plain\\r\\n\\r\\n%s\\n' "$VERSION"
END
chmod +x /cgi-bin/slow
echo "$VERSION" > /www/index.html
hostname > /www/host
echo "serving $VERSION"
port=$(printf %04X ${port})
busy() { cat /proc/net/tcp* | grep -qE ":$port [0-9A-F]+:[0-9A-F]+ 0[13] "; }
trap 'sleep 0.3; while busy; do sleep 0.1; done; exit 0' TERM
httpd -f -p ${port} -h /www &
wait
`;

/** An image with a small web server and a health check. */
export function webImage(version: string, port = 80): TestImageOptions {
  return {
    tag: `skep-web:${version}`,
    cmd: ["/bin/sh", "/web.sh"],
    env: ["PATH=/bin", `VERSION=${version}`],
    files: { "web.sh": scriptFor(port) },
    healthcheck: {
      Test: ["CMD-SHELL", `nc -w 1 127.0.0.1 ${port} </dev/null`],
      // Checks are rare after the start, because each is a process in one of many containers.
      Interval: 5_000_000_000,
      StartPeriod: 5_000_000_000,
      StartInterval: 500_000_000,
    },
  };
}

/**
 * An image whose program fails immediately. The health check prevents its tasks from ever being RUNNING. Without it
 * they would be RUNNING between start and end, which on a busy machine is long enough for the updater to replace
 * further tasks.
 */
export const brokenImage: TestImageOptions = {
  tag: "skep-web:broken",
  cmd: ["/bin/sh", "-c", "echo broken; exit 3"],
  healthcheck: { Test: ["CMD-SHELL", "false"], Interval: 1_000_000_000 },
};
