import { type Random, randomInteger } from "../../../../src/base/random.ts";
import { pick } from "../pick.ts";

// The changes are lines for a shell in the volume's folder. Each works after any others.

/** The service appends to this file all the time. It has a second name that begins the same. */
export const rowsFile = "rows";
/** The size of the large files together. They never change while a backup runs. */
export const bulkMiB = 32;
/** ext4 has no room for this file's attribute, so the file exists only if the volume has been on XFS or Btrfs. */
export const largeAttributeFile = "large-attribute";

const files = ["a", "b", "folder/c", "folder/deep/d"];
const folders = [".", "folder", "folder/deep"];

export const firstFiles: readonly string[] = [
  "mkdir -p folder/deep bulk",
  `for file in ${files.join(" ")}; do echo $file > $file; done`,
  `for file in 1 2 3 4; do head -c ${bulkMiB / 4}M /dev/urandom > bulk/$file; done`,
  `ln ${rowsFile} ${rowsFile}-link; ln a folder/a-link; ln bulk/1 bulk/1-link; ln bulk/2 bulk/2-link`,
  `chown 999:998 . a bulk/1 ${rowsFile}`,
  `setfacl -m u:4242:rw a bulk/1 ${rowsFile}; setfacl -d -m g:4243:rx folder`,
  `setfattr -n user.origin -v first b bulk/2 folder ${rowsFile}`,
];

export function drawChange(random: Random): string {
  const [file, other, folder] = [pick(random, files), pick(random, files), pick(random, folders)];
  const path = pick(random, [file, file, folder, "bulk/3", rowsFile]);
  const number = randomInteger(random, 1_000, 70_000);
  return pick(random, [
    `echo ${number} >> ${file}`,
    `head -c ${number} /dev/urandom > new; mv new ${file}`,
    // Only the ctime shows this change.
    "touch -r bulk/4 new; head -c 9 /dev/urandom | dd of=bulk/4 conv=notrunc; touch -r new bulk/4; rm new",
    `chown ${number}:${number + 1} ${path}`,
    `chmod ${pick(random, ["600", "755", "2770", "4711", "0"])} ${path}`,
    `setfacl -m ${pick(random, ["u", "g"])}:${number}:${pick(random, ["r", "rwx"])} ${path}`,
    `setfacl -d -m u:${number}:rwx ${folder}`,
    `setfacl -b ${path}`,
    `setfattr -n ${pick(random, ["user", "trusted"])}.note -v ${number} ${path}`,
    `setfattr -n user.origin ${path}; setfattr -x user.origin ${path}`,
    `ln ${file} new; rm ${other}; mv new ${other}`,
    `cp -a ${file} new; mv new ${file}`,
    `ln -sfn ${file} symlink; chown -h ${number} symlink`,
    `touch new; setfattr -n user.large -v $(printf %08000d 0) new && mv new ${largeAttributeFile} || rm new`,
    `rm -f ${largeAttributeFile} symlink`,
  ]);
}
