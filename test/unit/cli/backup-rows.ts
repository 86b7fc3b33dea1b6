import { type BadFlagTable, bad } from "./bad-flag-row.ts";

const seenByServer = {
  none: "only the server knows it: see test/integration/backups/repository.test.ts",
};
const secretName = {
  none: "the leader looks it up: see test/integration/backups/repository.test.ts",
};
const seenByLeader = {
  none: "the leader checks it: see test/integration/backups/volume-backups.test.ts",
};
const badTime: BadFlagTable = { "--at": [{ args: ["--at=soon"], want: /a backup's ID, a time/ }] };
const server: BadFlagTable = { "--s3-region": seenByServer, "--sftp-host-key": seenByServer };

/** The flags of `swarm restore` that belong to a repository. Each is refused beside a backup's file. */
export const restoreRows: BadFlagTable = Object.fromEntries(
  `--repository --snapshot --password-file --s3-access-key-file --s3-secret-key-file --s3-ca-file --s3-region
  --sftp-key-file --sftp-host-key`
    .split(/\s+/)
    .map((flag) => [
      flag,
      [
        {
          args: [`${flag}=x`],
          want: /give either a file and its key, or --repository/,
        },
      ],
    ]),
);

/** The commands for the repository and for backups of volumes. */
export const backupRows = {
  "swarm repository set": {
    rest: ["/mnt/backups"],
    rows: {
      ...server,
      "--password-secret": secretName,
      "--s3-access-key-secret": secretName,
      "--s3-secret-key-secret": secretName,
      "--s3-ca-secret": secretName,
      "--sftp-key-secret": secretName,
      "--swarm-interval": [bad("--swarm-interval", "soon", "a duration such as 10s or 1m30s")],
      "--swarm-keep-days": [bad("--swarm-keep-days", "many", "a whole number of at least 0")],
    },
  },
  "volume backups": {
    rest: [],
    rows: { "--format": [bad("--format", "{{.Nope", "no closing }}")] },
  },
  "volume restore": {
    rest: ["v1"],
    rows: {
      "--at": seenByLeader,
      "--node": seenByLeader,
      "--copy": [
        bad("--copy", "a/b", "the ID of a copy"),
        bad("--copy", "abc", "given together with --into"),
      ],
      "--into": [bad("--into", "../x", "the name of a volume, and no --all")],
    },
  },
  "volume fetch": { rest: ["v1", "file"], rows: badTime },
  "volume verify": { rest: ["v1"], rows: badTime },
};
