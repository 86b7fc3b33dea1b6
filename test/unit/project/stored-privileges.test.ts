import { privilegeLabels } from "../../../src/api/syntax/privileges/privilege-labels.ts";
import {
  type PrivilegeSettings,
  setPrivileges,
} from "../../../src/project/values/privilege-settings.ts";
import { seccompOption } from "../../../src/project/values/security-options.ts";
import { refused, table } from "../../support/tables.ts";

table(
  "the privileges in a container's spec",
  (settings: PrivilegeSettings) => {
    const container = {};
    setPrivileges(container, settings);
    return container;
  },
  {
    "have no shared memory of size zero": [{ shm_size: "0" }, {}],
    "have a mode for the default seccomp profile": [
      { security_opt: ["seccomp=default"] },
      { Privileges: { Seccomp: { Mode: "default" } } },
    ],
    "have other options in a sorted label": [
      { security_opt: ["systempaths=unconfined", "apparmor=own"] },
      { Labels: { [privilegeLabels.security_opt]: "apparmor=own,systempaths=unconfined" } },
    ],
  },
);

table("a seccomp profile", seccompOption, {
  "loses its blanks": ['{ "a": 1 }', 'seccomp={"a":1}'],
  "must be an object": ["[]", refused(/not a JSON object/)],
});
