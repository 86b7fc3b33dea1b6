import { previousRelease } from "../../support/released/released-build.ts";
import { describeOldScript } from "./old-script.ts";

describeOldScript(previousRelease);
