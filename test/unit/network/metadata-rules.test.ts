import {
  defaultMetadataAddresses,
  planMetadataMarks,
} from "../../../src/network/isolation/metadata-rules.ts";
import { table } from "../../support/tables.ts";

table(
  "the rules that mark packets for the metadata service",
  ([links, addresses]: [string[], readonly string[]]) =>
    planMetadataMarks(links, addresses)
      .flatMap(({ rules }) => rules)
      .join("\n"),
  {
    "name the ports": [
      [["a", "b"], ["192.0.2.1"]],
      /^ip daddr { 192.0.2.1 } iifname { "a", "b" } meta mark/,
    ],
    "cover the way through NAT64": [[["a"], ["192.0.2.1"]], /^ip6 daddr { 64:ff9b::c000:201 }/m],
    "have no empty set": [[["a"], ["2001:db8::1"]], /^ip6 daddr { 2001:db8::1 }.*$/],
    "cover both families by default": [
      [["a"], defaultMetadataAddresses],
      /^ip daddr { 169\.254\.169\.254, .*\nip6 daddr { fd00:ec2::254, .*64:ff9b::a9fe:a9fe/,
    ],
    "are absent without ports": [[[], ["192.0.2.1"]], ""],
    "are absent without addresses": [[["a"], []], ""],
  },
);
