import { useState } from "preact/hooks";

/** Values may be passwords, and screens are shared. So a view hides them until its `button` is pressed. */
export function useShowValues() {
  const [isShown, setShown] = useState(false);
  const button = (
    <button type="button" onClick={() => setShown(!isShown)}>
      {isShown ? "Hide values" : "Show values"}
    </button>
  );
  return { isShown, button };
}
