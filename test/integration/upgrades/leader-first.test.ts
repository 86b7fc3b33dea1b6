import { describeUpgradeUnderRequests } from "./under-requests.ts";

describeUpgradeUnderRequests("first");
