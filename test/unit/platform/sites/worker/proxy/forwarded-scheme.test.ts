import {
  forwardingRules,
  type Scheme,
} from "../../../../../../src/platform/sites/worker/proxy/plans/forwarding.ts";
import { table } from "../../../../../support/tables.ts";

table(
  "the rules that believe another proxy",
  (given: [Scheme, boolean]) =>
    forwardingRules(...given)
      .filter((rule) => /trusted|other_scheme/.test(rule))
      .join(),
  {
    "do not exist without trust": [["http", false], ""],
    "tell of HTTPS before port 80": [["http", true], /-i https wss .*Proto https if.*Port 443 if/],
    "tell of HTTP before port 443": [["https", true], /-i http ws .*Proto http if.*Port 80 if/],
  },
);
