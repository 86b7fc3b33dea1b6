import type { Duplex } from "node:stream";
import { assumeUserPath } from "../../api/wire/access.ts";
import { ClusterError } from "../../base/errors.ts";

/**
 * Drops a new connection's privileges to those of a user. No client data may be relayed until this resolves. `from` is
 * the client's address, for the audit log.
 */
export function assumeUser(
  connection: Duplex,
  who: { user: string } | { key: string },
  from: string,
): Promise<void> {
  const query = new URLSearchParams({ ...who, from });
  connection.write(
    `POST ${assumeUserPath}?${query} HTTP/1.1\r\nHost: skep\r\nContent-Length: 0\r\n\r\n`,
  );
  return new Promise((resolve, reject) => {
    let head = "";
    const onData = (chunk: Buffer): void => {
      head += chunk.toString();
      if (!head.includes("\r\n\r\n")) return;
      connection.off("data", onData).pause();
      if (head.startsWith("HTTP/1.1 204 ")) resolve();
      else
        reject(
          new ClusterError(
            "FAILED_PRECONDITION",
            "user" in who
              ? "the daemon does not accept --user; connect to the unix socket of skepd"
              : "the daemon accepts --key only at the socket of its users' account",
          ),
        );
    };
    connection.on("data", onData);
  });
}
