import { describeClusterUse } from "./docker-cli/cluster-suite.ts";

describeClusterUse();
