import type { ServiceJson } from "../../../api/wire/service.ts";
import { ConfirmButton } from "../components/dialog.tsx";
import { stackOf } from "../stacks/stack-list.tsx";
import { changeService } from "./change-service.ts";
import { PausedWarning } from "./update.tsx";

interface Props {
  readonly service: ServiceJson;
}

/** The button for `service update --image`. */
export function ChangeImage({ service }: Props) {
  const stack = stackOf(service);
  const change = (fields: FormData) =>
    changeService(service, "image", fields, {
      image: String(fields.get("image")).trim(),
      withRegistryAuth: fields.has("auth"),
      mayBeUnknown: fields.has("unknown"),
    });
  return (
    <ConfirmButton
      label="Change image"
      needs={["service.update", service.ID]}
      title={`Image of ${service.Spec.Name}`}
      action={change}
    >
      <label class="field">
        Image
        <input
          name="image"
          class="mono"
          required
          autocapitalize="off"
          autocomplete="off"
          spellcheck={false}
          defaultValue={service.Spec.TaskTemplate.ContainerSpec?.Image?.replace(/@.*/, "") ?? ""}
        />
      </label>
      <label>
        <input type="checkbox" name="auth" /> Send my registry credentials to the nodes
      </label>
      <label>
        <input type="checkbox" name="unknown" /> Use the image even if it cannot be found now
      </label>
      <p class="muted">
        The tag is looked up again, so the same name gets its newest image.
        {stack && ` The next deploy of ${stack} sets the image of its compose file again.`}
      </p>
      <PausedWarning service={service} />
    </ConfirmButton>
  );
}

/** The button for `service restart`. */
export function Restart({ service }: Props) {
  const { ID, Spec, JobStatus } = service;
  const restart = (fields: FormData) => changeService(service, "restart", fields);
  if (JobStatus !== undefined) {
    return (
      <ConfirmButton
        label="Run now"
        needs={["service.update", ID]}
        title={`Run ${Spec.Name}`}
        action={restart}
      >
        <p>This starts a new run of the job.</p>
      </ConfirmButton>
    );
  }
  const { Parallelism = 1, Order } = Spec.UpdateConfig ?? {};
  return (
    <ConfirmButton
      label="Restart"
      needs={["service.update", ID]}
      title={`Restart ${Spec.Name}`}
      action={restart}
    >
      <p>
        The tasks are replaced as in an update,{" "}
        {Parallelism === 0 ? "all at once" : `${Parallelism} at a time`}.
        {Order === "stop-first" && " Each stops before its successor starts."} Files outside of
        their mounts are lost.
      </p>
      <PausedWarning service={service} />
    </ConfirmButton>
  );
}
