import { useState } from "preact/hooks";

/** A toggle for values that are hidden by default, since they may be passwords and the screen may be shared. */
export function useShowValues() {
  const [isShown, setShown] = useState(false);
  const button = (
    <button type="button" onClick={() => setShown(!isShown)}>
      {isShown ? "Hide values" : "Show values"}
    </button>
  );
  return { isShown, button };
}
