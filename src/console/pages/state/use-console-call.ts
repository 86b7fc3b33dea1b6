import { useEffect, useState } from "preact/hooks";
import { errorMessage } from "../../../base/errors.ts";
import { callConsole } from "../api/client.ts";

/** Calls an endpoint of the `skep dashboard` server on mount, and again when the body changes. */
export function useConsoleCall<T>(path: string, body: object): { value?: T; error?: string } {
  const [result, setResult] = useState<{ value?: T; error?: string }>({});
  useEffect(() => {
    let isCurrent = true;
    setResult({});
    callConsole<T>(path, body).then(
      (value) => isCurrent && setResult({ value }),
      (cause: unknown) => isCurrent && setResult({ error: errorMessage(cause) }),
    );
    return () => {
      isCurrent = false;
    };
  }, [JSON.stringify(body)]);
  return result;
}
