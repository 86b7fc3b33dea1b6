import assert from "node:assert/strict";
import { certificateDefectProblems } from "../../../../../src/platform/problems/manager/detection/certificate-defects.ts";
import { CertificateLeader } from "../../../../support/certificates/certificate-leader.ts";
import { dayMs } from "../../../../support/certificates/site-certificates.ts";
import {
  aCertificateFile,
  anAuthority,
  type ChainOptions,
} from "../../../../support/certificates/test-chains.ts";
import { asyncTable } from "../../../../support/tables.ts";

type Version = ChainOptions & {
  readonly names?: string[];
  readonly fromDay?: number;
  readonly label?: string;
};

const hosts = ["a.test", "b.test"];
const root = anAuthority("root");
const [first, second] = [anAuthority("first", root), anAuthority("second", root)];
const full = { issuer: first, chain: [first] };
const narrow = { ...full, names: ["a.test"] };

/** Stores the versions of a secret in turn. Resolves with the findings of the last, and the problems after it. */
async function renew(versions: Version[]): Promise<string> {
  const leader = new CertificateLeader();
  const { store, clock } = leader.memory;
  try {
    for (const host of hosts) leader.route(host);
    let findings: { text: string }[] = [];
    for (const { names = hosts, fromDay = -1, label = "true", ...options } of versions) {
      const data = Buffer.from(
        aCertificateFile(names, { ...options, fromMs: clock.now() + fromDay * dayMs }),
      );
      const spec = { annotations: { name: "tls", labels: { "skep.certificate": label } }, data };
      const version = store.view().byName("secret", "tls")?.meta?.version;
      const answer = await (version
        ? leader.control.updateSecret({ secretId: "tls", version, spec, content: {} })
        : leader.control.createSecret({ spec }));
      findings = answer.findings?.items ?? [];
      await clock.run(1_000);
    }
    const problems = certificateDefectProblems(store.view());
    await leader.stop();
    leader.start();
    await clock.run(1_000);
    assert.deepEqual(
      certificateDefectProblems(store.view()),
      problems,
      "a new leader sees the same",
    );
    return [...findings, ...problems].map(({ text }) => text).join("\n");
  } finally {
    await leader.stop();
  }
}

const incomplete =
  /^(site [ab].test loses .* intermediate.*\n){2}visitors of a.test, b.test .* intermediate.*$/;

asyncTable("a renewed certificate", renew, {
  "lacks a served name": [
    [full, narrow],
    /^site b.test .* covers the name\nvisitors of b.test .*$/,
  ],
  "is not valid yet": [[full, { ...full, fromDay: 1 }], /not valid yet\n.*not valid yet/],
  "lacks its intermediate": [[full, { issuer: first }], incomplete],
  "lacks it again": [[full, { issuer: first }, { issuer: first }], incomplete],
  "has the former intermediate": [[full, { issuer: second, chain: [first] }], incomplete],
  "is public, and lacks it from the start": [[{ issuer: first, isPublic: true }], incomplete],
  "is withdrawn, which is no problem": [[full, { ...full, label: "false" }], /tls is withdrawn$/],
  "gets its name back": [[full, narrow, full], ""],
  "gets its intermediate back": [[full, { issuer: first }, full], ""],
  "drops a name without a route": [[{ ...full, names: [...hosts, "c.test"] }, full], ""],
  "never had the name": [[narrow, narrow], ""],
  "has another complete chain": [[full, { issuer: second, chain: [second], isPublic: true }], ""],
  "is self-signed": [[full, {}], ""],
  "is a private leaf alone, as before": [[{ issuer: first }, { issuer: first }], ""],
  "leaves out its private root": [[{ issuer: root, chain: [root] }, { issuer: root }], ""],
  "is now signed by the root itself": [[full, { issuer: root }], ""],
});
