import type { ListFilters } from "../../../../src/gen/skep/ListFilters.ts";
import { matchesNode, matchesTask } from "../../../../src/manager/control/filters.ts";
import { aTask } from "../../../support/fakes/builders.ts";
import { aHost, stateWith } from "../../../support/fakes/states.ts";
import { partOf, table } from "../../../support/tables.ts";

const none = {
  ids: [],
  idPrefixes: [],
  names: [],
  namePrefixes: [],
  labels: [],
  nodeLabels: [],
  roles: [],
  memberships: [],
  serviceIds: [],
  nodeIds: [],
  desiredStates: [],
};

table(
  "a node and a task match",
  (given: Partial<ListFilters>) => {
    const filters = partOf<ListFilters>({ ...none, ...given });
    return [
      matchesNode(filters, aHost(1)),
      matchesTask(filters, aTask({ annotations: { name: "own" } }), stateWith()),
    ];
  },
  {
    "by id": [{ ids: ["node1"] }, [true, false]],
    "by name": [{ names: ["own"] }, [false, true]],
    "by its start": [{ namePrefixes: ["ho"] }, [true, false]],
    "by labels": [{ labels: ["a"] }, [false, false]],
    "by the labels of nodes": [{ nodeLabels: ["a"] }, [false, true]],
    "by membership": [{ memberships: ["MEMBERSHIP_PENDING"] }, [false, true]],
    "by service": [{ serviceIds: ["other"] }, [true, false]],
  },
);
