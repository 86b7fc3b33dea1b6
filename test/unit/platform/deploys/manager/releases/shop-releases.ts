import { stackLabel } from "../../../../../../src/api/syntax/stack-label.ts";
import { must } from "../../../../../../src/base/assert.ts";
import type {
  CreateReleaseRequest,
  CreateReleaseRequestInput,
} from "../../../../../../src/gen/skep/CreateReleaseRequest.ts";
import type { Release, ReleaseInput } from "../../../../../../src/gen/skep/Release.ts";
import type { ReleaseStep, ReleaseStepInput } from "../../../../../../src/gen/skep/ReleaseStep.ts";
import type { Service } from "../../../../../../src/gen/skep/Service.ts";
import { messageCodec } from "../../../../../../src/rpc/load-proto.ts";
import { completeObject } from "../../../../../../src/store/object-codecs.ts";
import { ago } from "../../../problems/manager/detection/tasks.ts";

const requests = messageCodec<CreateReleaseRequestInput, CreateReleaseRequest>(
  "CreateReleaseRequest",
);

export const deployed = { state: "RELEASE_DEPLOYED", endedAt: ago(0) } as const;

/** A release of the stack `shop`, which by default is under way and has a timeout of ten minutes. */
export function aRelease(number: number, given: ReleaseInput = {}): Release {
  return completeObject("release", {
    id: `shop/${number}`,
    stack: "shop",
    number,
    timeoutMs: 600_000,
    ...given,
  });
}

export function aRequest(given: CreateReleaseRequestInput): CreateReleaseRequest {
  return requests.decode(requests.encode({ stack: "shop", ...given }));
}

/** The step that created this service a minute ago. */
export function aStep({ id, spec }: Service, given: ReleaseStepInput = {}): ReleaseStepInput {
  return { name: id, serviceId: id, spec, action: "STEP_CREATE", begunAt: ago(60), ...given };
}

export function firstStep({ steps }: Release): ReleaseStep {
  return must(steps[0], "a step");
}

export function ofStack(name: string, stack = "shop") {
  return { annotations: { name, labels: { [stackLabel]: stack } } };
}
