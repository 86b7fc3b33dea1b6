import { newDockerNote } from "../../../support/programs/docker-on-path.ts";
import { describeCommands } from "./commands-suite.ts";

describeCommands(newDockerNote);
