// The ASN.1 module alone is a small part of forge's code, which every daemon would otherwise load. Its types are forge's.
declare module "node-forge/lib/asn1.js" {
  import { asn1 } from "node-forge";
  export = asn1;
}
