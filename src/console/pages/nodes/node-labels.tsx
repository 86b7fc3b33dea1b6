import { useState } from "preact/hooks";
import type { NodeJson } from "../../../api/wire/node.ts";
import { Allowed } from "../components/allowed.tsx";
import { ConfirmButton } from "../components/dialog.tsx";
import { Card, ErrorNotice } from "../components/page.tsx";
import { Table } from "../components/table.tsx";
import { useAction } from "../state/use-action.ts";
import { updateNode } from "./update-node.ts";

/** Lists, sets and removes the labels of a node. */
export function NodeLabels({ node }: { readonly node: NodeJson }) {
  const [text, setText] = useState("");
  const { error, run } = useAction();
  const labels = Object.entries(node.Spec.Labels);
  const set = async (): Promise<void> => {
    const [, key, value = ""] = /^([^=\s]+)(?:\s*=\s*(.*))?$/.exec(text.trim()) ?? [];
    if (key === undefined) throw new Error("Write the label as key=value, such as zone=east.");
    await updateNode(node.ID, ({ Labels }) => ({ Labels: { ...Labels, [key]: value } }));
    // Clear the field, unless the user has typed something else meanwhile.
    setText((typed) => (typed === text ? "" : typed));
  };
  const remove = (key: string): Promise<void> =>
    updateNode(node.ID, ({ Labels: { [key]: _removed, ...Labels } }) => ({ Labels }));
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
                action={() => remove(key)}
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
