import { describeContainers } from "./field-effects/containers.ts";
import { EffectsHost } from "./field-effects/effects-host.ts";
import { describeOldKernel } from "./field-effects/old-kernel.ts";
import { describeParameters } from "./field-effects/parameters.ts";
import { describePlacement } from "./field-effects/placement.ts";
import { describeRedeploys } from "./field-effects/redeploys.ts";
import { describeTasks } from "./field-effects/tasks.ts";
import { describeUpdates } from "./field-effects/updates.ts";

describe("the effects of the fields that are applied", function () {
  this.timeout(120_000);
  const host = new EffectsHost();

  before(() => host.open());
  after(() => host.close());

  describeContainers(host);
  describeOldKernel(host);
  describeParameters(host);
  describeTasks(host);
  describeRedeploys(host);
  describeUpdates(host);
  describePlacement(host);
});
