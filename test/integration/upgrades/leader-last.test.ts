import { describeUpgradeUnderRequests } from "./under-requests.ts";

describeUpgradeUnderRequests("last");
