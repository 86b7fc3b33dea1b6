import {
  chooseLink,
  type LinkAddress,
} from "../../../../../../src/platform/sites/worker/floating/choose-link.ts";
import {
  type AddressState,
  nextStep,
} from "../../../../../../src/platform/sites/worker/floating/next-step.ts";
import { partOf, table } from "../../../../../support/tables.ts";

table(
  "a node's step for an address",
  (given: Partial<AddressState>) =>
    nextStep(
      partOf({
        role: "FLOATING_HOLDER",
        hasSession: true,
        isHeld: true,
        takenAgoMs: 5_000,
        announcedAgoMs: 0,
        claimedAgoMs: Infinity,
        ...given,
      }),
    ),
  {
    "repeats the announcement at first": [{ takenAgoMs: 4_000 }, "announce"],
    "only holds it after five seconds": [{}, "hold"],
    "does not take it back while leaving": [{ role: "FLOATING_LEAVING", isHeld: false }, "release"],
  },
);

table(
  "the link for 192.0.2.100",
  (given: Partial<LinkAddress>) =>
    chooseLink({ ip: "192.0.2.100", hasHook: false }, [
      {
        link: "eth0",
        mac: "02:00:00:00:00:01",
        address: "192.0.2.1",
        cidr: "192.0.2.1/24",
        ...given,
      },
    ])?.link,
  {
    "has a subnet around it": [{}, "eth0"],
    "is not found by that address itself": [{ address: "192.0.2.100" }, undefined],
    "is none without a subnet": [{ cidr: null }, undefined],
  },
);
