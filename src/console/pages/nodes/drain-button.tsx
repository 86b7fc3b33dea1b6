import { useState } from "preact/hooks";
import type { NodeJson } from "../../../api/wire/node.ts";
import { Allowed } from "../components/allowed.tsx";
import { PreviewDialog } from "../components/preview-dialog.tsx";
import { nodeName } from "../state/cluster.ts";

/** Shows the warnings and findings of `node drain`, and then drains the node. */
export function DrainButton({ node }: { readonly node: NodeJson }) {
  const [open, setOpen] = useState(false);
  const [stopBlocked, setStopBlocked] = useState(false);
  const close = (): void => {
    setOpen(false);
    setStopBlocked(false);
  };
  return (
    <>
      {node.Spec.Availability !== "drain" && (
        <Allowed to={["node.update"]}>
          <button type="button" onClick={() => setOpen(true)}>
            Drain
          </button>
        </Allowed>
      )}
      {open && (
        <PreviewDialog
          title={`Drain ${nodeName(node)}?`}
          label="Drain"
          danger
          path="/console/node/drain"
          body={{ id: node.ID, stopBlocked }}
          onClose={close}
        >
          <p>
            The node's tasks stop, and replicated services start them on other nodes. A task with a
            volume runs on until its data has been copied.
          </p>
          <label>
            <input
              type="checkbox"
              checked={stopBlocked}
              onChange={(event) => setStopBlocked(event.currentTarget.checked)}
            />{" "}
            Stop the tasks whose data cannot move, until the node is active again
          </label>
        </PreviewDialog>
      )}
    </>
  );
}
