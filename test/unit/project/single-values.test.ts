import { expand } from "../../../src/api/syntax/variables/expand.ts";
import { durationText } from "../../../src/project/fields/units.ts";
import { cpus, integer, limit } from "../../../src/project/fields/value-kinds.ts";
import {
  locateProject,
  type ProjectFlags,
  pruneModeOf,
} from "../../../src/project/load/locate-project.ts";
import { parseShortPort } from "../../../src/project/load/short-ports.ts";
import { readTmpfsItem } from "../../../src/project/schema/tmpfs-item.ts";
import { checkPlatformFlag, splitReference } from "../../../src/project/values/image-names.ts";
import { shellWords } from "../../../src/project/values/shell-words.ts";
import {
  checkNewSchedule,
  type SkepFlags,
  withSkepLabels,
} from "../../../src/project/values/skep-labels.ts";
import { accepted, having, refused, table } from "../../support/tables.ts";

table("the name and tag of an image", splitReference, {
  "part at the last colon": ["host:5000/web:1", ["host:5000/web", "1"]],
  "do not part at a port": ["host:5000/web", ["host:5000/web", "latest"]],
  "part before a digest": ["web@sha256:ab", ["web", "sha256:ab"]],
});

table("--platform", checkPlatformFlag, {
  "may be missing": [undefined, accepted],
  "may have a variant": ["linux/arm/v7", accepted],
  "is no list": ["linux/arm64,linux/amd64", refused(/os\/arch/)],
});

table("the labels for flags", (flags: SkepFlags) => withSkepLabels({}, flags), {
  "are none for defaults": [
    { updateProbe: "on", accessLog: "off", jobTimeout: "off", updateCanary: "off" },
    {},
  ],
  "are none for a timeout of zero": [{ jobTimeout: "0s" }, {}],
  "record switches": [
    { updateProbe: "off", accessLog: "on" },
    { "skep.update-probe": "false", "skep.access-log": "true" },
  ],
  "record durations": [
    { stopDelay: "1s", stopDrainPeriod: "2s", jobTimeout: "3s" },
    { "skep.stop-delay": "1s", "skep.stop-drain-period": "2s", "skep.job-timeout": "3s" },
  ],
  "need a share for a canary": [{ updateCanary: "some" }, refused(/--update-canary/)],
});

table("the schedule of a new service", checkNewSchedule, {
  "may be missing": [{}, accepted],
  "cannot be empty": [{ schedule: "" }, refused(/cron expression/)],
  "cannot have an empty time zone": [{ scheduleTimezone: "" }, refused(/IANA name/)],
});

table("a flag with bounds", (text: string) => integer({ min: -1, max: 5 }).fromFlag("--n", text), {
  "takes its minimum": ["-1", -1],
  "takes no less": ["-2", refused(/from -1 to 5/)],
  "takes no fraction": ["1.5", refused(/whole number/)],
});

table("a flag for a limit", (text: string) => limit.fromFlag("--n", text), {
  "takes -1 for none": ["-1", 0],
  "takes a count": ["3", 3],
});

table("exported CPUs", cpus.toCompose, {
  "are a decimal text": [5e8, "0.5"],
  "stay zero without a limit": [0, 0],
});

const variables: Record<string, string> = { SET: "1", EMPTY: "" };

table(
  "a variable in braces",
  (text: string) =>
    expand(
      `$${text}`,
      (name) => variables[name],
      () => "",
    ),
  {
    "takes the default if it is empty": ["{EMPTY:-d}", "d"],
    "stays empty without the colon": ["{EMPTY-d}", ""],
    "takes the alternative if it is set": ["{SET:+d}", "d"],
    "may have braces in its default": ["{SET:-{a}b}c", "1c"],
    "ends at the last brace if they do not pair": ["{SET:-{a}b{", "1b{"],
    "must end in its line": ["{SET:-a\n}", undefined],
    "must have a valid default": [`{A:-\${!}}`, undefined],
    "cannot be nested without end": [`${"{A:-$".repeat(30)}SET${"}".repeat(30)}`, undefined],
  },
);

const paths = ["/p/app", "/p/app/", "/p/app/compose.yaml", "/p/app/compose.override.yaml"];

table(
  "the place of a project",
  ([flags, shell]: [ProjectFlags, Record<string, string>?]) =>
    locateProject(flags, {
      currentFolder: "/p",
      environment: (name) => shell?.[name],
      exists: (path) => paths.includes(path),
      read: () => undefined,
    }),
  {
    "may be chosen": [
      [{ projectDirectory: "app" }],
      having({
        folder: "/p/app",
        paths: ["app/compose.yaml"],
        unreadOverride: "app/compose.override.yaml",
      }),
    ],
    "is the current folder for standard input": [
      [{}, { COMPOSE_FILE: "-" }],
      having({ folder: "/p", paths: ["-"] }),
    ],
  },
);

table("COMPOSE_IGNORE_ORPHANS", (prune: boolean) => pruneModeOf({ prune }, () => "true"), {
  "keeps all services": [false, "none"],
  "yields to --prune": [true, "all"],
});

table("a port in short syntax", parseShortPort, {
  "needs both parts after an address": ["127.0.0.1:80", /must be \[\[ip:\]published:\]target/],
  "has no range from zero": ["0-5:80", /from 1 to 65535/],
  "has no falling range": ["81-80", /must not end before it begins/],
});

table("an exported duration", durationText, {
  "is in seconds if it is zero": [0, "0s"],
  "may be missing": [undefined, undefined],
});

table("a tmpfs", readTmpfsItem, {
  "may ask for the defaults": ["/t:defaults", having({ options: [], unknown: [] })],
  "needs an absolute path": ["t", undefined],
});

table("a backslash in a command", shellWords, {
  "joins two lines": ["a\\\nb", ["ab"]],
  "stays at the end": ["a\\", ["a\\"]],
});
