import { execFileSync } from "node:child_process";
import { join } from "node:path";
import { Readable } from "node:stream";
import { RestoreErrors } from "../../../../../src/platform/backups/restic/restore-command.ts";
import { isPortable } from "../../../../../src/platform/storage/worker/manifest/attributes.ts";
import { compareManifests } from "../../../../../src/platform/storage/worker/manifest/compare-manifests.ts";
import {
  type Entry,
  formatLine,
} from "../../../../../src/platform/storage/worker/manifest/entry.ts";
import { manifestOf } from "../../../../../src/platform/storage/worker/manifest/manifest-thread.ts";
import { tempFolder } from "../../../../support/folders.ts";
import { asyncTable, table } from "../../../../support/tables.ts";

const { signal } = new AbortController();
const setUp = `umask 22; mkdir -p original/d original/d.x; cd original; echo > d/f; echo > g; echo > h; ln g d/g; ln -s g l
echo > "$(printf 'a\\n\\t\\377')"; cd ..; cp -a original copy; cd copy`;

asyncTable(
  "the manifests of a folder and its copy",
  (script: string) => {
    const cwd = tempFolder("manifest");
    execFileSync("sh", ["-ec", `${setUp}; ${script}`], { cwd });
    const of = (name: string) => manifestOf(join(cwd, name), signal);
    return compareManifests({
      original: of("original"),
      copy: of("copy"),
      workFolder: cwd,
      signal,
    });
  },
  {
    "are equal": [":", undefined],
    "are equal with links from outside": ["ln ../original/h ../pin; ln d/f ../other", undefined],
    "are equal over several batches": [
      "seq 2500 | xargs touch; cp -a [0-9]* ../original",
      undefined,
    ],
    "are equal if a symbolic link is no longer shared": [
      "ln -P ../original/l ../original/m; ln -s g m",
      undefined,
    ],
    "show a missing folder": ["rm -r d", '"d" is missing (the first of 3 differences)'],
    "show a missing last file": ["rm l", '"l" is missing'],
    "show an additional file": ["touch d/z", '"d/z" is not in the original'],
    "show the mode of the top folder": ["chmod 1755 .", '"." has the mode 1755 instead of 0755'],
    "show a size": [": > h", '"h" has 0 bytes instead of 1'],
    "show a type": ["rm h; mkdir h", '"h" has become another type of file'],
    "show a link target": ["ln -sf h l", '"l" has a different link target'],
    "show a split hard link": ["rm g; cp d/g g", '"g" is no longer a hard link to "d/g"'],
    "show a new hard link": ["ln -f d/f h", '"h" has become a hard link to "d/f"'],
    "show hard links with other partners": [
      "ln ../original/h ../original/i; ln -f h g; ln d/g i",
      /hard link to .*4 differences/,
    ],
  },
);

const acl = "system.posix_acl_access";
const file = (attributes: Entry[5], uid = 0): Entry => ["f", 0o100644, uid, 0, 1, attributes];

asyncTable(
  "two entries",
  ([original, copy]: [Entry, Entry]) => {
    // Each byte is a chunk of its own.
    const of = (entry: Entry) =>
      Readable.from([...formatLine(entry, "")].map((c) => Buffer.from(c)));
    return compareManifests({ original: of(original), copy: of(copy), workFolder: "", signal });
  },
  {
    "differ in the owner": [[file([]), file([], 5)], '"f" has the owner 5:0 instead of 0:0'],
    "differ by a lost ACL": [[file([[acl, "a"]]), file([])], '"f" has lost its ACL'],
    "differ by an inherited ACL": [[file([]), file([[acl, "a"]])], '"f" has an additional ACL'],
    "differ in a value": [
      [file([["user.a", "a"]]), file([["user.a", "b"]])],
      '"f" has a different extended attribute user.a',
    ],
  },
);

table("a portable attribute", isPortable, {
  "is an ACL": [acl, true],
  "is a capability set": ["security.capability", true],
  "is a trusted one": ["trusted.overlay.opaque", true],
  "is no alias of XFS": ["trusted.SGI_ACL_FILE", false],
  "is no property of Btrfs": ["btrfs.compression", false],
  "is no label of SELinux": ["security.selinux", false],
});

const xattrError = "xattr.LSet /a user.b: no space left on device";
table(
  "the errors of a restore",
  (lines: string[]) => {
    const errors = new RestoreErrors();
    for (const line of lines) errors.add(line);
    return errors.areAllAboutMetadata && errors.first;
  },
  {
    "are about attributes, as text": [
      [`ignoring error for /a: ${xattrError}`, "Fatal: There were 1 errors"],
      "/a user.b: no space left on device",
    ],
    "are about attributes, as JSON": [
      [
        JSON.stringify({ error: { message: xattrError }, during: "restore", item: "/a" }),
        JSON.stringify({ code: 1, message: "Fatal: There were 1 errors\n" }),
      ],
      "/a user.b: no space left on device",
    ],
    "are about a link target that has become too long": [
      [
        "ignoring error for /a: Symlink: symlink b /a: file name too long",
        "Fatal: There were 1 errors",
      ],
      "b /a: file name too long",
    ],
    "include another": [
      [`ignoring error for /a: ${xattrError}`, "Fatal: There were 2 errors"],
      false,
    ],
    "have no end": [[`ignoring error for /a: ${xattrError}`], false],
  },
);
