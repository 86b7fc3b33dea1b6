import { autoscaleIn } from "../../../api/syntax/autoscale/policy.ts";
import type { AutoscaleJson } from "../../../api/wire/autoscale.ts";
import type { ServiceJson } from "../../../api/wire/service.ts";
import { ConfirmButton } from "../components/dialog.tsx";
import { Card } from "../components/page.tsx";
import { Table } from "../components/table.tsx";
import { changeService } from "./change-service.ts";
import { ago } from "./task-rows.ts";
import { PausedWarning } from "./update.tsx";

/** Sets the replicas of a replicated service, or the policy by which the autoscaler sets them. */
export function ScaleButtons({ service }: { readonly service: ServiceJson }) {
  const { ID, Spec } = service;
  const policy = autoscaleIn(Spec.Labels);
  const scale = (fields: FormData) =>
    changeService(service, "scale", fields, { replicas: Number(fields.get("replicas")) });
  const autoscale = (fields: FormData) =>
    changeService(service, "autoscale", fields, { policy: String(fields.get("policy")).trim() });
  return (
    <>
      {policy === undefined && (
        <ConfirmButton
          label="Scale"
          needs={["service.scale", ID]}
          title={`Scale ${Spec.Name}`}
          action={scale}
        >
          <label class="field">
            Replicas
            <input
              name="replicas"
              type="number"
              min="0"
              required
              defaultValue={String(Spec.Mode.Replicated?.Replicas ?? 0)}
            />
          </label>
        </ConfirmButton>
      )}
      <ConfirmButton
        label="Set autoscaling"
        needs={["service.update", ID]}
        title={`Autoscaling of ${Spec.Name}`}
        action={autoscale}
      >
        <label class="field">
          Policy
          <input
            name="policy"
            class="mono"
            placeholder="min=2,max=20,cpu=70"
            autocapitalize="off"
            defaultValue={policy ?? ""}
          />
        </label>
        <p class="muted">
          Write it as for <code>--autoscale</code>. An empty policy turns autoscaling off.
        </p>
        <PausedWarning service={service} />
      </ConfirmButton>
    </>
  );
}

/** The autoscaler's policy, its current reason, and its last changes. */
export function Autoscaling({ Policy, Reason, Changes }: AutoscaleJson) {
  return (
    <Card title="Autoscaling" actions={<code class="tag">{Policy}</code>}>
      <p>{Reason}</p>
      {Changes.length > 0 && (
        <Table
          label="Changes of the autoscaler"
          rows={Changes}
          keyOf={({ At }) => At}
          columns={{
            Replicas: ({ From, To }) => `${From} → ${To}`,
            When: ({ At }) => ago(At),
            Reason: (change) => change.Reason,
          }}
        />
      )}
    </Card>
  );
}
