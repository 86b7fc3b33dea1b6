import type { Permission } from "../state/use-allowed.ts";

interface Section {
  readonly path: string;
  readonly title: string;
  readonly key: string;
  /** The action without which the page shows nothing. */
  readonly needs?: Permission;
}

/** The navigation entries, by group. The keyboard shortcut for an entry is "g" followed by its `key`. */
export const sectionGroups: Readonly<Record<string, readonly Section[]>> = {
  Monitor: [
    { path: "", title: "Overview", key: "o" },
    { path: "timeline", title: "Timeline", key: "l" },
    { path: "risks", title: "Risks", key: "i", needs: ["swarm.check"] },
  ],
  Apps: [
    { path: "stacks", title: "Stacks", key: "t" },
    { path: "services", title: "Services", key: "s" },
    { path: "releases", title: "Releases", key: "r" },
    { path: "routes", title: "Routes", key: "u" },
  ],
  Cluster: [
    { path: "nodes", title: "Nodes", key: "n" },
    { path: "volumes", title: "Volumes", key: "v" },
    { path: "networks", title: "Networks", key: "w" },
    { path: "secrets", title: "Secrets", key: "e" },
    { path: "configs", title: "Configs", key: "c" },
  ],
};

export const sections = Object.values(sectionGroups).flat();
