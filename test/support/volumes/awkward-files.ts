import { execFileSync } from "node:child_process";

// Python has the system calls for extended attributes, which also hold ACLs and capabilities.
const make = `
import os, socket, stat, struct
def write(name, data=b"x"):
    with open(name, "wb") as file: file.write(data)
def acl(*entries): return struct.pack("<I", 2) + b"".join(struct.pack("<HHi", *one) for one in entries)
os.makedirs("deep/er/empty")
for name in [b"-rf", b"two\\nlines", b"not utf-8 \\xff", b"*[?]\\\\ '$x\\"", b" ", b"x" * 255]: write(name, name)
write("owned"); os.chown("owned", 70001, 70002); os.chmod("owned", 0o6750)
write("private"); os.chmod("private", 0); os.utime("private", ns=(0, 1234567890123456789))
write("one", b"linked"); os.link("one", "deep/two"); os.link("one", "deep/er/three")
os.symlink("/etc/passwd", "absolute"); os.symlink("../../nowhere", "deep/dangling"); os.lchown("absolute", 5, 6)
write("attributes"); os.setxattr("attributes", "user.colour", b"\\0blue" * 20); os.setxattr("deep", "trusted.a", b"b")
write("capable"); os.setxattr("capable", "security.capability", struct.pack("<5I", 0x02000001, 1024, 0, 0, 0))
rights = acl((1, 7, -1), (2, 5, 4242), (4, 5, -1), (16, 5, -1), (32, 0, -1))
write("shared"); os.setxattr("shared", "system.posix_acl_access", rights)
os.setxattr("deep/er", "system.posix_acl_default", rights)
os.mknod("null", stat.S_IFCHR | 0o640, os.makedev(1, 3)); os.mkfifo("pipe")
socket.socket(socket.AF_UNIX).bind("socket")
with open("holes", "wb") as file: file.seek(20 << 20); file.write(b"middle"); file.truncate(40 << 20)
os.chown(".", 999, 998); os.chmod(".", 0o2750)
`;

const describe = `
import hashlib, os, stat
paths = [b"."] + [os.path.join(top, name) for top, folders, files in os.walk(b".") for name in folders + files]
first = {}
for path in sorted(paths):
    s = os.lstat(path)
    facts = [path, oct(s.st_mode), s.st_uid, s.st_gid, s.st_rdev, first.setdefault(s.st_ino, path)]
    facts += [(name, os.getxattr(path, name, follow_symlinks=False))
        for name in sorted(os.listxattr(path, follow_symlinks=False)) if not name.startswith("trusted.SGI_ACL_")]
    if stat.S_ISLNK(s.st_mode): facts.append(os.readlink(path))
    if stat.S_ISREG(s.st_mode):
        has_holes = s.st_blocks * 512 < s.st_size / 2
        facts += [s.st_mtime_ns, has_holes, hashlib.sha256(open(path, "rb").read()).hexdigest()]
    print(*facts)
`;

/** Fills a folder with every kind of file, name and metadata that a copy can lose. */
export function makeAwkwardFiles(folder: string): void {
  execFileSync("python3", ["-c", make], { cwd: folder });
}

/** One line for each file below a folder, with its metadata and a digest of its content, but no XFS alias of an ACL. */
export function describeFiles(folder: string): string[] {
  return execFileSync("python3", ["-c", describe], { cwd: folder, encoding: "utf8" }).split("\n");
}
