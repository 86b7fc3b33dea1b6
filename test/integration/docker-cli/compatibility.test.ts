import { describeCommands } from "./commands-suite.ts";

describeCommands();
