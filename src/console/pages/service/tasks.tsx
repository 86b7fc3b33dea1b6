import { useState } from "preact/hooks";
import { Allowed } from "../components/allowed.tsx";
import { Card, Empty } from "../components/page.tsx";
import { Status } from "../components/status.tsx";
import { type Columns, Table } from "../components/table.tsx";
import { href } from "../navigation/location.ts";
import { taskHealth } from "../state/health.ts";
import { ago, type TaskRow } from "./task-rows.ts";

const firstRows = 12;
const moreRows = 100;

const columns: Columns<TaskRow> = {
  Task: ({ task, name, isEarlier }) => (
    <a
      class={isEarlier ? "earlier-task" : undefined}
      title={task.ID}
      href={href("services", task.ServiceID ?? "", "tasks", task.ID)}
    >
      {name}
    </a>
  ),
  State: ({ task, problem, isLost }) => (
    <>
      {isLost ? <Status tone="bad" text="node down" /> : <Status {...taskHealth(task)} />}
      {problem && (
        <p class={taskHealth(task).tone === "good" ? "muted" : "task-problem"}>{problem}</p>
      )}
    </>
  ),
  Changed: ({ task }) => ago(task.Status.Timestamp ?? task.CreatedAt),
  Node: ({ task, node }) => task.NodeID && <a href={href("nodes", task.NodeID)}>{node}</a>,
  Image: ({ task }) => task.Spec.ContainerSpec?.Image?.replace(/@.*/, ""),
  Shell: ({ task, name, isLost }) =>
    !isLost &&
    ["running", "starting"].includes(task.Status.State ?? "") && (
      <Allowed to={["task.exec", task.ServiceID ?? ""]}>
        <a
          aria-label={`Terminal in ${name}`}
          href={href("services", task.ServiceID ?? "", "terminal", task.ID)}
        >
          Terminal
        </a>
      </Allowed>
    ),
};

interface Props {
  readonly rows: readonly TaskRow[];
  /** Restricts the table to the history of this task's slot. */
  readonly selected: TaskRow | undefined;
}

/** The tasks of a service, with the reasons why they fail. */
export function Tasks({ rows, selected }: Props) {
  const [withEarlier, setWithEarlier] = useState(false);
  const [limit, setLimit] = useState(firstRows);
  const visibleRows = rows.filter(({ name, isEarlier }) =>
    selected ? name === selected.name : withEarlier || !isEarlier,
  );
  // Sort failures first, so that truncating the table does not hide them.
  if (visibleRows.length > limit && !withEarlier)
    visibleRows.sort((a, b) => Number(!a.problem) - Number(!b.problem));
  const actions = selected ? (
    <a href={href("services", selected.task.ServiceID ?? "")}>Show all tasks</a>
  ) : (
    <label>
      <input type="checkbox" checked={withEarlier} onChange={() => setWithEarlier(!withEarlier)} />{" "}
      Show earlier tasks
    </label>
  );
  return (
    <Card title={selected ? `Tasks of ${selected.name}` : "Tasks"} actions={actions}>
      {visibleRows.length === 0 ? (
        <Empty>The service has no tasks.</Empty>
      ) : (
        <Table
          label="Tasks"
          rows={visibleRows.slice(0, limit)}
          keyOf={({ task }) => task.ID}
          columns={columns}
        />
      )}
      {visibleRows.length > limit && (
        <button type="button" onClick={() => setLimit(limit + moreRows)}>
          Show more of the {visibleRows.length} tasks
        </button>
      )}
    </Card>
  );
}
