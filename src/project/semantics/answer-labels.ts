import { acceptLabel, answersIn } from "../../api/syntax/findings.ts";
import { routesIn } from "../../api/syntax/service-labels.ts";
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
    const { deploy } = service.fields;
    const label = [...new Set([...answersIn(deploy?.labels), ...own])].join(",");
    const labels = { ...deploy?.labels, [acceptLabel]: label };
    return { ...service, fields: { ...service.fields, deploy: { ...deploy, labels } } };
  });
  return { ...model, services };
}

// The services that the answer names, or else all. Those that run once are spared, since a change runs them again.
function carriersOf(answer: string, services: readonly StackService[]): readonly StackService[] {
  const subject = /:([^ /]+)/.exec(answer)?.[1];
  const named = services.filter(
    (service) => service.name === subject || hostsOf(service).some((host) => host === subject),
  );
  const lasting = services.filter(
    ({ fields: { deploy } }) =>
      !deploy?.mode?.endsWith("-job") && deploy?.restart_policy?.condition !== "none",
  );
  return [named, lasting].find(({ length }) => length > 0) ?? services;
}

function hostsOf({ fields }: StackService): string[] {
  const labelled = routesIn(fields.deploy?.labels)?.split(";") ?? [];
  return [...(fields.routes ?? []), ...(fields["x-routes"] ?? []), ...labelled].map((route) =>
    route.trim().replace(/[:/,].*/, ""),
  );
}
