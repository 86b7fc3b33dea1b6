import { acceptLabel, answersIn } from "../../api/syntax/findings.ts";
import { routesIn } from "../../api/syntax/service-labels.ts";
import { onUndoLabel } from "../schema/decode-objects.ts";
import type { StackModel, StackService } from "../schema/stack-model.ts";

/**
 * Turns the answers of `x-skep-accept` into labels of services. The label records that an answer has been deployed, and goes away
 * with a deploy that is undone.
 */
export function withAnswers(model: StackModel, answers: readonly string[] = []): StackModel {
  if (answers.length === 0) return model;
  const carriers = new Map(answers.map((answer) => [answer, carriersOf(answer, model.services)]));
  const services = model.services.map((service) => {
    const own = answers.filter((answer) => carriers.get(answer)?.includes(service));
    if (own.length === 0) return service;
    const all = new Set([...answersIn(service.fields.deploy?.labels), ...own]);
    return withLabel(service, acceptLabel, [...all].join(","));
  });
  return { ...model, services };
}

/** Records `x-skep-on-undo: refuse` in labels, for a deploy that makes no release with its compose files. */
export function withRecordedRefusal(model: StackModel): StackModel {
  if (!model.onUndo?.startsWith("refuse")) return model;
  const carriers = lastingServices(model.services);
  const services = model.services.map((service) =>
    carriers.includes(service) ? withLabel(service, onUndoLabel, "refuse") : service,
  );
  return { ...model, services };
}

function withLabel(service: StackService, key: string, value: string): StackService {
  const { deploy } = service.fields;
  const labels = { ...deploy?.labels, [key]: value };
  return { ...service, fields: { ...service.fields, deploy: { ...deploy, labels } } };
}

// The services that the answer names, or else all that keep running.
function carriersOf(answer: string, services: readonly StackService[]): readonly StackService[] {
  const subject = /:([^ /]+)/.exec(answer)?.[1];
  const named = services.filter(
    (service) => service.name === subject || hostsOf(service).some((host) => host === subject),
  );
  return named.length > 0 ? named : lastingServices(services);
}

// Services that run once are spared if there are others, since a change runs them again.
function lastingServices(services: readonly StackService[]): readonly StackService[] {
  const lasting = services.filter(
    ({ fields: { deploy } }) =>
      !deploy?.mode?.endsWith("-job") && deploy?.restart_policy?.condition !== "none",
  );
  return lasting.length > 0 ? lasting : services;
}

function hostsOf({ fields }: StackService): string[] {
  const labelled = routesIn(fields.deploy?.labels)?.split(";") ?? [];
  return [...(fields.routes ?? []), ...(fields["x-routes"] ?? []), ...labelled].map((route) =>
    route.trim().replace(/[:/,].*/, ""),
  );
}
