import { newDockerNote } from "../../support/docker-on-path.ts";
import { describeCommands } from "./commands-suite.ts";

describeCommands(newDockerNote);
