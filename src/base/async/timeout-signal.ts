/**
 * Like `AbortSignal.timeout`, but it also fires as a part of `AbortSignal.any`. Node 20 collects such a signal as garbage
 * unless it has a listener.
 */
export function timeoutSignal(ms: number): AbortSignal {
  const signal = AbortSignal.timeout(ms);
  signal.addEventListener("abort", () => {}, { once: true });
  return signal;
}
