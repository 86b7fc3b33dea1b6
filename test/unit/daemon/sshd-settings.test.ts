import assert from "node:assert/strict";
import { readSshdSettings } from "../../../src/daemon/access/sshd-settings.ts";

describe("what keeps the users' account out of sshd", () => {
  for (const [text, want] of [
    ["authorizedkeysfile .ssh/authorized_keys .ssh/authorized_keys2\nforcecommand none", /^$/],
    ["authorizedkeysfile %h/.ssh/authorized_keys\nauthenticationmethods any", /^$/],
    ["allowusers root\nallowusers skep-*@10.0.0.0/8", /^$/],
    ["allowgroups ssh-users", /^$/],
    ["allowusers skep", /add skep-user to AllowUsers/],
    ["allowgroups sudo\ndenyusers s*", /take s\* out of DenyUsers; add skep-user to AllowGroups/],
    ["authorizedkeysfile /etc/ssh/keys/%u", /"Match User skep-user", "AuthorizedKeysFile /],
    ["authenticationmethods publickey,keyboard-interactive", /"AuthenticationMethods publickey"/],
    ["forcecommand /bin/record", /"ForceCommand none"/],
  ] as const) {
    it(JSON.stringify(text), () => {
      assert.match(readSshdSettings(text, "/home", ["skep-user", "ssh-users"]).obstacle, want);
    });
  }
});
