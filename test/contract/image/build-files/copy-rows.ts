import type { CopyAction } from "../../../../src/builder/dockerfile/plan.ts";

/** A name, a script for the source, one for the target, the words of COPY, the target afterwards, and flags. */
type Row = readonly [string, string, string, string, string | RegExp, Partial<CopyAction>?];

const accounts = "mkdir etc; echo u:x:5:6 >etc/passwd; echo g:x:7: >etc/group";
const accountFiles = "etc/ etc/group=g:x:7: etc/passwd=u:x:5:6";
const tar = (flag: string) => `f d/a; chown 3:4 d/a; tar ${flag} -cf t d`;
const unpacked = "o/ o/d/ o/d/a=d/a(3:4)";

// biome-ignore format: a table
export const copyRows: readonly Row[] = [
  ["a file gets the destination's name", "f a", "", "a /x/y", "x/ x/y=a"],
  ["a last slash makes a folder", "f a", "", "a /x/y/", "x/ x/y/ x/y/a=a"],
  ["a file goes into a folder that exists", "f d/a", "mkdir x", "d/a /x", "x/ x/a=d/a"],
  ["the last of several files wins", "f a b", "", "a b /x", "x=b"],
  ["a folder gives only its content", "f d/e/a; chmod 700 d d/e", "", "d /x", "x/ x/e/(700) x/e/a=d/e/a"],
  ["folders merge, and the source's mode wins", "f d/a", "f d/a d/b; chmod 700 d; chown 1 d", ". /", "d/ d/a=d/a d/b=d/b"],
  ["a source cannot climb above its root", "f a", "", "../../a /", "a=a"],
  ["a missing source", "", "", "a /", /"\/a": no such file or directory/],
  ["a wildcard without a match makes nothing", "f a", "", ".npmrc* /x/", ""],
  ["a wildcard takes hidden files, and the content of folders", "f .a d/b", "", "* /x/", "x/ x/.a=.a x/b=d/b"],
  ["wildcards in folders, and brackets in names", "f 'p1/[id].js' p2/b.ts p3", "", "p?/*.js /", "[id].js=p1/[id].js"],
  ["a bracket is escaped by brackets", "f 'a[0]' a0", "", "a[[]0] /", "a[0]=a[0]"],
  ["a question mark is one character", "f é", "", "? /", "é=é"],
  ["an open bracket", "f a", "", "a[ /", /"a\[" is not a valid pattern/],
  ["a wildcard in a missing folder of a stage", "", "", "d/* /", /"\/d": no such file/],
  ["a link that is named is followed", "f d/a; ln -s /d/a l", "", "l /x/", "x/ x/l=d/a"],
  ["a link that is matched is followed", "f d/a; ln -s d l", "", "l* /x/", "x/ x/a=d/a"],
  ["a link in a folder stays", "mkdir d; ln -s ../gone d/l", "", "d /", "l->../gone"],
  ["a loop of links", "ln -s l l", "", "l /", /more than 40 symbolic links/],
  ["the destination's links are followed, also to nothing", "f a", "ln -s /n/m l", "a /l/", "l->/n/m n/ n/m/ n/m/a=a"],
  ["a file is written through a link that is named", "f a", "f b; ln -s b l", "a /l", "b=a l->b"],
  ["a file replaces a link in a folder", "f l", "f b; ln -s b l", "l /", "b=b l=l"],
  ["a file does not change the hard links of the old one", "f a", "f b; ln b a", "a /", "a=a b=b"],
  ["a folder goes through a link to a folder", "f bin/a", "mkdir u; ln -s /u bin", ". /", "bin->/u u/ u/a=bin/a"],
  ["a file does not replace a folder", "f a", "mkdir a", "a /", /cannot copy \/a to \/a, which is a directory/],
  ["a folder does not replace a file", "f d/a", "f d", ". /", /cannot copy \/d to \/d, which is not a directory/],
  ["a file among the parents", "f a", "f x", "a /x/y/", /\/x is not a directory/],
  ["owners, setuid and pipes are kept", "f a; chown 3:4 a; chmod 6755 a; mkfifo p", "", ". /", "a=a(6755)(3:4) p|"],
  ["new parents inherit setgid", "f a", "mkdir x; chown :4 x; chmod 2775 x", "a /x/y/", "x/(2775)(0:4) x/y/(2755)(0:4) x/y/a=a"],
  ["--chown is for new parents too", "f a", "mkdir x", "a /x/y/", "x/ x/y/(8:8) x/y/a=a(8:8)", { chown: "8" }],
  ["--chown with a user's name", "f a", accounts, "a /", `a=a(5:6) ${accountFiles}`, { chown: "u" }],
  ["--chown with a group's name", "f a", accounts, "a /", `a=a(5:7) ${accountFiles}`, { chown: "u:g" }],
  ["--chmod is not for new parents or links", "f d/a; ln -s a d/l", "", ". /x/", "x/ x/d/(700) x/d/a=d/a(700) x/d/l->a", { chmod: "700" }],
  ["--chmod with symbols", "f d/a", "", ". /", "d/(750) d/a=d/a(640)", { chmod: "u=rwX,g=rX,o=" }],
  ["--exclude is relative to the source", "f d/a.md d/e/b.md", "", "d /", "e/ e/b.md=d/e/b.md", { exclude: ["*.md"] }],
  ["--exclude with an exception", "f d/e/a d/e/b d/f/c", "", ". /", "d/ d/e/ d/e/a=d/e/a", { exclude: ["d", "!**/a"] }],
  ["--exclude for what a wildcard matches", "f a.md a.js", "", "a* /", "a.js=a.js", { exclude: ["*.md"] }],
  ["--parents", "f d/a d/b e/a; chmod 700 d", "", "./d/a e /x/", "x/ x/d/(700) x/d/a=d/a x/e/ x/e/a=e/a", { parents: true }],
  ["--parents with a pivot and **", "f d/a.js d/e/b.js d/f/c", "", "d/./**/*.js /", "a.js=d/a.js e/ e/b.js=d/e/b.js", { parents: true }],
  ["--parents of a missing file", "f d/a", "", "d/b /", /"\/d\/b": no such file/, { parents: true }],
  ["--parents through a link", "f d/a; ln -s d l", "", "l/a /", /leads through a symbolic link/, { parents: true }],
  ["a heredoc", "", "", "/x/", "x/ x/EOF=hi", { sources: [{ kind: "inline", name: "EOF", content: "hi" }] }],
  ["ADD of a tar archive", tar(""), "", "ADD t /o", unpacked],
  ["ADD with gzip", tar("-z"), "", "ADD t /o", unpacked],
  ["ADD of an archive with --chown", tar(""), "", "ADD t /o", "o/(8:9) o/d/(8:9) o/d/a=d/a(8:9)", { chown: "8:9" }],
  ["ADD of links, over what is there", "f a; ln a b; ln -s a l; tar -cf t a b l", "f a/x l", "ADD t /", "a=a b=a l->a"],
  ["ADD keeps an archive's links inside the destination", "ln -s /r l; f x/a; tar -cf t l; tar -rf t --xform s,x,l, x/a", "", "ADD t /o", "o/ o/l->/r o/r/ o/r/a=x/a"],
  ["ADD of a file that is only named like an archive", "f a.tar", "", "ADD a.tar /", "a.tar=a.tar"],
  ["ADD of a cut archive", "seq 9999 >a; tar -cf - a | head -c 2000 >t", "", "ADD t /", /cannot unpack t: .*ends too early/],
];
