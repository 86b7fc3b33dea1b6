import { useState } from "preact/hooks";
import type { NodeJson } from "../../../api/wire/node.ts";
import { callConsole } from "../api/client.ts";
import { Allowed } from "../components/allowed.tsx";
import { ConfirmButton } from "../components/dialog.tsx";
import { Card, ErrorNotice } from "../components/page.tsx";
import { Table } from "../components/table.tsx";
import { useAction } from "../state/use-action.ts";

/** Lists, sets and removes the labels of a node. */
export function NodeLabels({ node }: { readonly node: NodeJson }) {
  const [text, setText] = useState("");
  const { error, run } = useAction();
  const labels = Object.entries(node.Spec.Labels);
  const update = (change: object) =>
    callConsole("/console/node/update", { id: node.ID, ...change });
  const set = async (): Promise<void> => {
    const [, key, value = ""] = /^([^=\s]+)(?:\s*=\s*(.*))?$/.exec(text.trim()) ?? [];
    if (key === undefined) throw new Error("Write the label as key=value, such as zone=east.");
    await update({ labelAdd: `${key}=${value}` });
    // Clear the field, unless the user has typed something else meanwhile.
    setText((typed) => (typed === text ? "" : typed));
  };
  const form = (
    <form
      class="row"
      onSubmit={(event) => {
        event.preventDefault();
        run(set);
      }}
    >
      <input
        aria-label="New label"
        placeholder="key=value"
        autocapitalize="off"
        value={text}
        onInput={(event) => setText(event.currentTarget.value)}
      />
      <button type="submit">Set label</button>
    </form>
  );
  return (
    <Card title="Labels" actions={<Allowed to={["node.update"]}>{form}</Allowed>}>
      <ErrorNotice error={error} />
      {labels.length === 0 ? (
        <p class="muted">
          The node has no labels. Services select nodes by them, as in{" "}
          <code>--constraint node.labels.zone==east</code>.
        </p>
      ) : (
        <Table
          label="Labels"
          rows={labels}
          keyOf={([key]) => key}
          columns={{
            Key: ([key]) => key,
            Value: ([, value]) => value,
            Actions: ([key]) => (
              <ConfirmButton
                label="Remove"
                needs={["node.update"]}
                title={`Remove the label ${key}?`}
                danger
                action={() => update({ labelRm: key })}
              >
                <p>Tasks whose constraints need this label will leave the node.</p>
              </ConfirmButton>
            ),
          }}
        />
      )}
    </Card>
  );
}
