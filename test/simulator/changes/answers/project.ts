import { privateFiles } from "../../../support/changes/project.ts";
import { host, type State } from "./state.ts";

export const [baseFile, productionFile, docsFile] = [
  "compose.yaml",
  "compose.prod.yaml",
  "compose.docs.yaml",
];
/** The secrets with the users of a login. They exist before the stack does. */
export const logins = ["staff", "team"] as const;
export const dataFolder = "/var/lib/postgresql/data";

export interface Project {
  /** The value of `x-skep-on-undo` in every commit. */
  readonly onUndo: "refuse" | "warn" | undefined;
}

/** What one commit says. */
export interface Version {
  readonly image: number;
  readonly replicas: number;
  /** The service with the route of the whole site. */
  readonly front: "web" | "api";
  readonly login: (typeof logins)[number] | "off" | "";
  readonly allow: string;
  /** The options of a route for a longer path, if there is one. */
  readonly hooks: "" | ",login=off" | undefined;
  /** The volume of the database. */
  readonly data: "data" | "pgdata";
  /** The external volume of the wiki. */
  readonly pages: "pages" | "pagse";
  /** The value of `x-skep-accept`. */
  readonly accept: readonly string[];
}

export const firstVersion: Version = {
  image: 0,
  replicas: 1,
  front: "web",
  login: "staff",
  allow: "10.0.0.0/8",
  hooks: undefined,
  data: "data",
  pages: "pages",
  accept: [],
};

/** The files that git has. Only the production file protects the site. */
export function filesOf(project: Project, version: Version): Record<string, string> {
  const { web, api } = stateOf(version, true);
  const routes = { web: { "x-routes": web?.routes }, api: { "x-routes": api?.routes } };
  const docs = { image: "docs:1", volumes: ["./site:/site:ro"] };
  return {
    [baseFile]: composeText(project, version, false),
    [productionFile]: JSON.stringify({ services: routes }),
    [docsFile]: JSON.stringify({ services: { docs } }),
    "site/index.html": "Hello",
    ".gitignore": privateFiles.join("\n"),
  };
}

/** The base file, alone or merged with the production file. */
export function composeText({ onUndo }: Project, version: Version, isMerged: boolean): string {
  const { web, api, db, wiki } = stateOf(version, isMerged);
  const deploy = { update_config: { monitor: "100ms" } };
  return JSON.stringify({
    name: "shop",
    "x-skep-on-undo": onUndo,
    ...(version.accept.length > 0 && { "x-skep-accept": version.accept }),
    services: {
      web: {
        image: `shop:\${TAG:-${version.image}}`,
        env_file: ".env",
        "x-routes": web?.routes,
        deploy: { ...deploy, replicas: version.replicas },
      },
      api: { image: api?.image, "x-routes": api?.routes, deploy },
      db: { image: db?.image, volumes: [`${version.data}:${dataFolder}`], deploy },
      wiki: { image: wiki?.image, volumes: [`${version.pages}:/pages`], deploy },
    },
    volumes: { [version.data]: {}, [version.pages]: { external: true } },
    secrets: Object.fromEntries(logins.map((name) => [name, { external: true }])),
  });
}

/** The services that a deploy of this version asks for. */
export function stateOf(version: Version, isProduction: boolean, tag = version.image): State {
  const { front, login, allow, hooks } = version;
  const options = isProduction ? `${login && `,login=${login}`}${allow && `,allow=${allow}`}` : "";
  const routesOf = (name: string) => [
    ...(front === name ? [`${host}:80${options}`] : []),
    ...(name === "api" && hooks !== undefined ? [`${host}/hooks:80${hooks}`] : []),
  ];
  return {
    web: { image: `shop:${tag}`, routes: routesOf("web"), volume: "" },
    api: { image: "api:1", routes: routesOf("api"), volume: "" },
    db: { image: "postgres:17", routes: [], volume: `shop_${version.data}` },
    wiki: { image: "wiki:1", routes: [], volume: version.pages },
  };
}
