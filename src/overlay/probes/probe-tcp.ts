import { Socket } from "node:net";
import { setStarvationAwareTimer } from "../../base/async/starvation-aware-timer.ts";
import type { Clock } from "../../base/clock.ts";
import { errnoCode } from "../../base/errors.ts";
import { socketInNamespace } from "../../base/kernel/namespace-socket.ts";

/** Hardly any program listens here, so the target's kernel answers, with a reset. */
const discardPort = 9;
/** Long enough for three SYN attempts. */
const timeoutMs = 3_500;
/** After a stall of this process, timers fire before sockets are read, so a stall must not use up the whole timeout. */
const timeoutSteps = 2;

/** Whether an IPv4 address answers a TCP segment from the namespace at `path`, by accepting or refusing it. */
export function answersTcp(path: string, ip: string, clock: Clock): Promise<boolean> {
  // Without `manualStart` (missing from Node's types), Node would read from the socket before it is connected.
  const options = { fd: socketInNamespace(path, "tcp", 4), manualStart: true };
  const socket = new Socket(options);
  return new Promise((resolve) => {
    const end = (hasAnswered: boolean): void => {
      timer.cancel();
      socket.destroy();
      resolve(hasAnswered);
    };
    const timer = setStarvationAwareTimer(clock, timeoutMs, timeoutSteps, () => end(false));
    socket.on("error", (error) => end(errnoCode(error) === "ECONNREFUSED"));
    socket.connect(discardPort, ip, () => end(true));
  });
}
