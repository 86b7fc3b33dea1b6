import type { NodeJson, NodeSpecJson, TlsInfoJson } from "../../../api/wire/node.ts";
import type { Node } from "../../../gen/skep/Node.ts";
import type { NodeDescription } from "../../../gen/skep/NodeDescription.ts";
import type { NodeSpec } from "../../../gen/skep/NodeSpec.ts";
import type { NodeTlsInfo } from "../../../gen/skep/NodeTlsInfo.ts";
import type { Shortage } from "../../../gen/skep/Shortage.ts";
import { offersOf } from "../../../model/containers/privileges/requirements.ts";
import { specName } from "../../../model/object-name.ts";
import { shortagesOf, strainsOf } from "../../../model/pressure.ts";
import { objectJson, readAnnotations } from "../fields/common.ts";
import {
  availabilityNames,
  nameFor,
  nodeStateNames,
  reachabilityNames,
  roleNames,
} from "../fields/enum-names.ts";
import { JsonObject } from "../fields/json-object.ts";
import { omitEmpty } from "../fields/omit-empty.ts";
import { resourcesJson } from "../services/task-spec.ts";

/** Docker's JSON of a node. */
export function nodeJson(node: Node): NodeJson {
  const { status, managerStatus } = node;
  // Ignore the shortages of a node that is down, since it cannot clear its stale report.
  const shortages = status?.state === "READY_NODE" ? shortagesOf(node) : [];
  // A shortage is a resource that is running out. "Strains" are the node's other pressure conditions.
  const pressures = strainsOf(node);
  const message =
    status?.message ||
    [...shortages, ...pressures].map((condition) => condition.message).join("; ");
  return {
    ...objectJson(node.id, node.meta),
    Spec: nodeSpecJson(node.spec),
    Description: {
      ...descriptionJson(node.description, shortages),
      ...(pressures.length > 0 && {
        Strains: pressures.map((pressure) => ({ Kind: pressure.kind, Message: pressure.message })),
      }),
    },
    Status: {
      State: nameFor(nodeStateNames, status?.state ?? "UNKNOWN"),
      ...omitEmpty({ Message: message, Addr: status?.addr ?? "" }),
    },
    ...(managerStatus && {
      ManagerStatus: omitEmpty({
        Leader: managerStatus.leader,
        Reachability: nameFor(reachabilityNames, managerStatus.reachability),
        Addr: managerStatus.addr,
      }),
    }),
  };
}

/** Docker's JSON of a node's spec. */
export function nodeSpecJson(spec: NodeSpec | null): NodeSpecJson {
  return {
    ...omitEmpty({ Name: specName(spec) }),
    Labels: spec?.annotations?.labels ?? {},
    Role: nameFor(roleNames, spec?.desiredRole ?? "WORKER"),
    Availability: nameFor(availabilityNames, spec?.availability ?? "ACTIVE"),
  };
}

/** Reads the spec of a node. Throws status 400 with the name of an invalid field. */
export function readNodeSpec(body: unknown): NodeSpec {
  const object = new JsonObject(body);
  return {
    annotations: readAnnotations(object),
    desiredRole: object.enumValue("Role", roleNames, "WORKER"),
    availability: object.enumValue("Availability", availabilityNames, "ACTIVE"),
  };
}

/** Docker's JSON of the certificate information. */
export function tlsInfoJson(info: NodeTlsInfo | null): TlsInfoJson {
  if (info === null) return {};
  return omitEmpty<TlsInfoJson>({
    TrustRoot: Buffer.from(info.trustRoot).toString("utf8"),
    CertIssuerSubject: Buffer.from(info.certIssuerSubject).toString("base64"),
    CertIssuerPublicKey: Buffer.from(info.certIssuerPublicKey).toString("base64"),
  });
}

function descriptionJson(
  description: NodeDescription | null,
  shortages: readonly Shortage[],
): NodeJson["Description"] {
  const engine = description?.engine;
  return {
    ...omitEmpty({ Hostname: description?.hostname ?? "" }),
    Platform: omitEmpty({
      Architecture: description?.platform?.architecture ?? "",
      OS: description?.platform?.os ?? "",
    }),
    Resources: description?.resources ? resourcesJson(description.resources) : {},
    Engine: omitEmpty<NodeJson["Description"]["Engine"]>({
      EngineVersion: engine?.engineVersion ?? "",
      Labels: engine?.labels ?? {},
      Plugins: (engine?.plugins ?? []).map(({ type, name }) => ({ Type: type, Name: name })),
    }),
    TLSInfo: tlsInfoJson(description?.tlsInfo ?? null),
    ...offersJson(description),
    ...omitEmpty<Pick<NodeJson["Description"], "Pressure">>({
      Pressure: shortages.map(({ resource, isUsedUp, message }) => ({
        Resource: resource,
        UsedUp: isUsedUp,
        Message: message,
      })),
    }),
  };
}

function offersJson(description: NodeDescription | null): Pick<NodeJson["Description"], "Offers"> {
  const { allowsPrivileged, allowsDevices, devices } = offersOf(description);
  if (!allowsPrivileged && !allowsDevices) return {};
  return {
    Offers: { AllowsPrivileged: allowsPrivileged, AllowsDevices: allowsDevices, Devices: devices },
  };
}
