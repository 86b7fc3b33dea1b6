import { previousRelease, releases } from "../../support/released/released-build.ts";
import { describeReleasedState } from "./released-state.ts";
import { describeUnchangedServices } from "./unchanged-services.ts";

describeReleasedState(releases[previousRelease]);
describeUnchangedServices(previousRelease);
