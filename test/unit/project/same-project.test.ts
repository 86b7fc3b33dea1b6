import type { ProjectPlaceJson, ReleaseJson } from "../../../src/api/wire/release.ts";
import {
  checkSameProject,
  draftSpecs,
  type RunningStack,
  secondStackFindings,
} from "../../../src/project/plan/check-project.ts";
import { chooseServices } from "../../../src/project/plan/choose-services.ts";
import { projectRoot } from "../../support/cluster/test-daemon.ts";
import { type Parts, partOf, refused, table } from "../../support/tables.ts";
import { read } from "./helpers.ts";

const modelOf = (services: string, rest = "") => read(`services: { ${services} }\n${rest}`).model;
const runningAs = (services: string, releases: Parts<ReleaseJson>[] = []) =>
  partOf<RunningStack>({
    stack: "shop",
    releases,
    services: draftSpecs("shop", modelOf(services, "volumes: { data: }")).map((Spec) => ({ Spec })),
  });
const here = partOf<ProjectPlaceJson>({
  Folder: `${projectRoot}/test`,
  FolderInRepository: "test",
  RepositoryMarks: ["root:ours"],
});
const from = (
  place: Partial<ProjectPlaceJson>,
  given: Parts<ReleaseJson> = {},
): Parts<ReleaseJson> => ({
  Stack: "shop",
  State: "deployed",
  Files: ["package.json"],
  Place: { ...here, ...place },
  ...given,
});
const above = { Folder: "/elsewhere", FolderInRepository: "" };
const foreign = { ...above, RepositoryMarks: ["theirs"] };

table(
  "a stack that only its folder names",
  ([services, ...releases]: [string, ...Parts<ReleaseJson>[]]) => {
    const { warning = "", finding } = checkSameProject(
      runningAs(services, releases),
      modelOf("cart: { image: cart }"),
      here,
    );
    return finding?.name ?? warning;
  },
  {
    "is taken with the same services": [["cart: { image: cart }"], ""],
    "gets a warning with other programs": [
      ["cart: { image: wiki }"],
      /runs cart; if that is another project/,
    ],
    "is refused with other services": [
      ["wiki: { image: wiki }"],
      refused(/runs wiki, which is another project/),
    ],
    "goes by its last good release": [
      ["wiki: { image: wiki }", from(foreign, { State: "failed" }), from({})],
      "",
    ],
    "goes by a failed one otherwise": [
      ["wiki: { image: wiki }", from(foreign, { State: "failed" })],
      refused(/from \/elsewhere/),
    ],
    "is refused beside its twin in the repository": [
      ["cart: { image: cart }", from(above)],
      refused(/another project/),
    ],
    "needs an answer with the same services from another repository": [
      ["cart: { image: cart }", from({ Folder: "/old/test", RepositoryMarks: ["root:theirs"] })],
      "stack:shop",
    ],
    "gets a warning if it may have moved": [
      ["cart: { image: cart }", from(above, { Files: ["gone.yaml"] })],
      /if that is another project/,
    ],
  },
);

const cart = { Services: [{ Name: "shop_cart" }] };
const gone = { Files: ["gone.yaml"] };
const outsideGit = (Name: string) => ({ ...above, RepositoryMarks: [], Checkout: { Name } });

table(
  "a new stack that only its folder names",
  (release: Parts<ReleaseJson>) =>
    secondStackFindings(
      {
        stack: "store",
        place: here,
        checkout: "ann@laptop:/store",
        serviceNames: ["cart", "db"],
        exists: (path) => path.endsWith("package.json"),
      },
      [partOf({ ...cart, ...release })],
    ).map(({ name }) => name),
  {
    "copies one from its folder in the repository": [from({}), ["stack:store"]],
    "copies one from a folder that it has left": [from(above, gone), ["stack:store"]],
    "does not copy a vanished project with other services": [
      from(above, { ...gone, Services: [{ Name: "shop_wiki" }] }),
      [],
    ],
    "does not copy a neighbour": [from(above), []],
    "does not copy one of another repository": [from(foreign, gone), []],
    "does not copy one that has never run": [from({}, { State: "failed" }), []],
    "copies one whose folder was renamed outside git": [
      { ...from({}, gone), Place: outsideGit("ann@laptop:/shop") },
      ["stack:store"],
    ],
    "does not copy one that is still there": [
      { ...from({}), Place: outsideGit("ann@laptop:/shop") },
      [],
    ],
    "does not copy one from another machine": [
      { ...from({}, gone), Place: outsideGit("bob@desk:/shop") },
      [],
    ],
  },
);

const writer = '{ image: db, volumes: ["data:/data"] }';
const project = modelOf(
  `db: ${writer}, web: { image: web, depends_on: [db], secrets: [a] }`,
  "volumes: { data: }\nsecrets: { a: { external: true }, b: { external: true } }",
);
const history = [
  from({}, { State: "failed", Services: [] }),
  from({}, { Services: [{ Name: "shop_old" }] }),
];

table(
  "a deploy of one service",
  ([name, options, services = "web: { image: web }"]: [
    string,
    Parameters<typeof chooseServices>[3]?,
    string?,
  ]) => {
    const { model, untouched } = chooseServices(
      runningAs(services, history),
      project,
      [name],
      options,
    );
    return [
      model.services.map((service) => service.name),
      untouched,
      Object.keys(model.secrets),
    ].join(" | ");
  },
  {
    "takes what it needs": [["web"], "db,web | shop_old | a"],
    "may leave its dependencies out": [
      ["web", { withDependencies: false }],
      "web | shop_db,shop_old | a",
    ],
    "may prune": [["shop_db", { isPruning: true }], "db | shop_web | "],
    "refuses an unknown name": [["x"], refused(/it has db, web/)],
    "takes no data from a former service": [
      ["db", {}, `old: ${writer}`],
      refused(/from shop_old.*add --prune/),
    ],
    "takes none from an unnamed one": [
      ["db", {}, `web: ${writer}`],
      refused(/from shop_web.*name both/),
    ],
  },
);
