import { closeSync, constants, openSync } from "node:fs";
import { basename, dirname } from "node:path";
import { Writable } from "node:stream";
import koffi from "koffi";
import { type Clock, sleep } from "../base/clock.ts";
import { failedPrecondition } from "../base/errors.ts";

const afUnix = 1;
const sockCloexec = 0o2000000;
const shutRead = 0;
const shutWrite = 1;
const msgDontWaitNoSignal = 0x40 | 0x4000;
/** Longer writes are split into several packets. conmon reads at most 8 KiB at a time. */
const kinds = {
  seqpacket: { type: 5, packetBytes: 8192 },
  datagram: { type: 2, packetBytes: 65_536 },
};
const retryMs = 10;

const libc = koffi.load(null);
const sysSocket = libc.func("int socket(int family, int type, int protocol)");
const sysConnect = libc.func("int connect(int fd, const void *address, unsigned int length)");
const sysSend = libc.func("long send(int fd, const void *data, size_t length, int flags)");
const sysShutdown = libc.func("int shutdown(int fd, int how)");
const sysClose = libc.func("int close(int fd)");

/** Opens a Unix socket for writing, of a kind that Node cannot open itself. Undefined when none listens there. */
export function openPacketSocket(
  socketPath: string,
  kind: keyof typeof kinds,
  clock: Clock,
): Writable | undefined {
  const { type, packetBytes } = kinds[kind];
  const fd = connectTo(socketPath, type);
  if (fd === undefined) return undefined;
  sysShutdown(fd, shutRead);
  let closed = false;
  const close = () => {
    if (!closed) sysClose(fd);
    closed = true;
  };
  return new Writable({
    write(chunk: Buffer, _encoding, done) {
      sendAll(fd, chunk, packetBytes, clock, () => closed).then(() => done(), done);
    },
    final(done) {
      sysShutdown(fd, shutWrite);
      done();
      close();
    },
    destroy(error, done) {
      close();
      done(error);
    },
  });
}

/**
 * Connects to a Unix socket. Undefined when nothing listens there. The kernel limits a socket's path to 107 bytes, so
 * the folder is opened first and named by its file descriptor. conmon binds the socket in the same way.
 */
function connectTo(socketPath: string, type: number): number | undefined {
  let folder: number;
  try {
    folder = openSync(dirname(socketPath), constants.O_DIRECTORY);
  } catch {
    return undefined;
  }
  try {
    const path = `/proc/self/fd/${folder}/${basename(socketPath)}`;
    // struct sockaddr_un: the family (two bytes), then the NUL-terminated path.
    const address = Buffer.alloc(2 + Buffer.byteLength(path) + 1);
    address.writeUInt16LE(afUnix, 0);
    address.write(path, 2);
    const fd: number = sysSocket(afUnix, type | sockCloexec, 0);
    if (fd < 0) return undefined;
    if (sysConnect(fd, address, address.length) === 0) return fd;
    sysClose(fd);
    return undefined;
  } finally {
    closeSync(folder);
  }
}

async function sendAll(
  fd: number,
  chunk: Buffer,
  packetBytes: number,
  clock: Clock,
  isClosed: () => boolean,
): Promise<void> {
  for (let from = 0; from < chunk.length && !isClosed();) {
    const packet = chunk.subarray(from, from + packetBytes);
    if (Number(sysSend(fd, packet, packet.length, msgDontWaitNoSignal)) >= 0) {
      from += packet.length;
    } else if (koffi.errno() === koffi.os.errno["EAGAIN"]) {
      await sleep(clock, retryMs);
    } else {
      throw failedPrecondition("the other side has closed the socket");
    }
  }
}
