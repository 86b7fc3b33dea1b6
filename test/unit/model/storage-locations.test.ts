import { deviceLocationOf } from "../../../src/api/syntax/storage-path.ts";
import { exclusiveFilesOf } from "../../../src/model/database-files.ts";
import { storageKeyOn } from "../../../src/model/host-paths/locations.ts";
import { aHost } from "../../support/fakes/states.ts";
import { table } from "../../support/tables.ts";
import type { Mounting } from "../platform/storage/manager/volumes/mounting-services.ts";
import { aMounter } from "../platform/storage/manager/volumes/mounting-services.ts";

table(
  "the location in a volume's options",
  (options: Record<string, string>) => deviceLocationOf("local", options),
  {
    "is a folder": [{ type: "none", o: "rw,bind", device: "/srv//pg/" }, "/srv/pg"],
    "is a disk": [{ type: "ext4", device: "/dev/sdb" }, "disk:/dev/sdb"],
    "is an export of the server in addr": [
      { type: "nfs", o: "addr=Files,rw", device: ":/pg/" },
      "files:/pg",
    ],
    "is an export of the server in the device": [
      { type: "nfs4", device: "files:/pg" },
      "files:/pg",
    ],
    "is a CIFS share, without its password": [
      { type: "cifs", device: "//files/pg", o: "password=x" },
      "files:/pg",
    ],
    "is absent for a tmpfs": [{ type: "tmpfs", device: "tmpfs" }, undefined],
  },
);

const node = aHost(1, {
  volumes: {
    copies: [{ name: "made", state: "COPY_EXTERNAL", storage: { location: "/link" } }],
    hostPaths: {
      answers: [
        { path: "/link/", kind: "PATH_LOCAL", location: "/srv/pg" },
        { path: "/mnt/nfs", kind: "PATH_SHARED", location: "files:/pg" },
      ],
    },
  },
});

table("the key of some storage", (path: string) => storageKeyOn(node, path), {
  "has the node for a volume": ["data/a", "node1 data/a"],
  "follows a symlink above it": ["/link/a", "node1 /srv/pg/a"],
  "follows a volume's device": ["made/a", "node1 /srv/pg/a"],
  "has no node for a mounted share": ["/mnt/nfs/a", "files:/pg/a"],
  "has one for a node's own folder there": ["files:/{{.Node.ID}}", "node1 files:/{{.Node.ID}}"],
  "has one for a disk by its position": ["disk:/dev/sdb", "node1 disk:/dev/sdb"],
  "has none for a disk by its id": ["disk:/dev/disk/by-id/a", "disk:/dev/disk/by-id/a"],
});

const pg = "v:/var/lib/postgresql/data";

table(
  "the files of a database",
  ([mounts, given]: [string[], Mounting?]) =>
    exclusiveFilesOf(aMounter("db", mounts, { image: "postgres:17", ...given }).spec)?.path,
  {
    "are not its imports": [[["imports:/data", pg]], "v"],
    "follow PGDATA": [
      [[pg], { env: ["PGDATA=/var/lib/postgresql/data/{{ .Task.Slot }}"] }],
      "v/{{.Task.Slot}}",
    ],
    "follow a flag": [[["v"], { image: "mongo", args: ["--dbpath", "/data/a"] }], "v/a"],
    "may lie outside all mounts": [[[pg], { args: ["postgres", "-D", "/tmp/pg"] }], undefined],
    "ignore another program's variable": [[[pg, "w"], { env: ["DATA_DIR=/data"] }], "v"],
    "ignore another database's": [[["v"], { image: "redis", env: ["PGDATA=/data/pg"] }], "v"],
    "may be chosen by a shell": [
      [["v"], { args: ["sh", "-c", "postgres -D /data/$HOSTNAME"] }],
      undefined,
    ],
    "may be new for each task": [[["v{{.Task.ID}}"]], undefined],
    "are not a client's": [[[pg], { args: ["pg_dump"] }], undefined],
    "are separate for each RabbitMQ": [[["v:/var/lib/rabbitmq"], { image: "rabbitmq" }], undefined],
  },
);
