import { must } from "../../../../../../src/base/assert.ts";
import type { RepositoryAccess } from "../../../../../../src/gen/skep/RepositoryAccess.ts";
import type { RepositorySpecInput } from "../../../../../../src/gen/skep/RepositorySpec.ts";
import {
  checkAccess,
  checkNotForRepository,
  completeSpec,
} from "../../../../../../src/platform/backups/manager/repository/spec.ts";
import { aCluster } from "../../../../../support/fakes/builders.ts";
import { aFile, stateWith } from "../../../../../support/fakes/states.ts";
import { accepted, having, partOf, refused, table } from "../../../../../support/tables.ts";

const secret = [
  aFile("pw"),
  { id: "t", spec: { annotations: { name: "template" }, templating: { name: "golang" } } },
];
const clusterWith = (spec: RepositorySpecInput) =>
  aCluster({ repository: { spec: { location: "/b", ...spec } } });

table(
  "the spec of a repository",
  (given: RepositorySpecInput) =>
    completeSpec(stateWith({ secret }), must(clusterWith(given).repository?.spec, "the spec")),
  {
    "gets defaults, and the names of its secrets": [
      { passwordSecret: "id-pw" },
      having({ spec: { passwordSecret: "pw", clusterKeepDays: 30 }, secretIds: ["id-pw"] }),
    ],
    "keeps its own days": [{ clusterKeepDays: 7 }, having({ spec: { clusterKeepDays: 7 } })],
    "has no interval below a minute": [{ clusterInterval: { seconds: 59 } }, refused(/1m to 720h/)],
    "has none above a month": [
      { clusterInterval: { seconds: 721 * 3_600 } },
      refused(/1m to 720h/),
    ],
    "names no template": [{ passwordSecret: "template" }, refused(/is a template/)],
  },
);

table(
  "beside a repository",
  (name: string) =>
    checkNotForRepository(stateWith({ cluster: [clusterWith({ passwordSecret: "pw" })] }), name),
  {
    "its password cannot be removed": ["pw", refused(/in use by the repository/)],
    "another secret can": ["other", accepted],
  },
);

const [none, word] = [Buffer.alloc(0), Buffer.from("word")];
const folder = {
  location: "/b",
  password: word,
  s3AccessKey: none,
  s3SecretKey: none,
  s3Ca: none,
  s3Region: "",
  sftpKey: none,
  sftpHostKeys: [],
};
const s3 = { location: "s3:https://s3.test/bucket", s3AccessKey: word, s3SecretKey: word };
const sftp = {
  location: "sftp:u@host.test:/b",
  sftpKey: Buffer.from("-----BEGIN PRIVATE KEY-----"),
  sftpHostKeys: ["ssh-ed25519 AAAA"],
};

table(
  "the access to a repository",
  (given: Partial<RepositoryAccess>) => checkAccess(partOf({ ...folder, ...given }), "file"),
  {
    "in a folder": [{}, accepted],
    "without a password": [{ password: none }, refused(/--password-file/)],
    "with a setting of another kind": [{ s3Region: "eu" }, refused(/only an S3 repository/)],
    "in a bucket": [s3, accepted],
    "without its key": [{ ...s3, s3SecretKey: none }, refused(/--s3-secret-key-file.*needs it/)],
    "with two words": [{ ...s3, s3Region: "a b" }, refused(/one word/)],
    "with an endless word": [{ ...s3, s3Region: "a".repeat(4_097) }, refused(/one word/)],
    "with a CA": [{ ...s3, s3Ca: Buffer.from("-----BEGIN CERTIFICATE-----") }, accepted],
    "with something else as its CA": [{ ...s3, s3Ca: word }, refused(/as PEM/)],
    "by SFTP": [sftp, accepted],
    "with something else as its key": [{ ...sftp, sftpKey: word }, refused(/private key of ssh/)],
    "with too many host keys": [
      { ...sftp, sftpHostKeys: Array(17).fill("k") },
      refused(/at most 16/),
    ],
    "with an endless host key": [
      { ...sftp, sftpHostKeys: ["k".repeat(4_097)] },
      refused(/at most 16/),
    ],
  },
);
