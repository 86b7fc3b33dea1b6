/** The entries of the navigation. Typing "g" and then `key` opens one. */
export const sections = [
  { path: "", title: "Overview", key: "o" },
  { path: "services", title: "Services", key: "s" },
  { path: "stacks", title: "Stacks", key: "t" },
  { path: "timeline", title: "Timeline", key: "l" },
  { path: "releases", title: "Releases", key: "r" },
  { path: "routes", title: "Routes", key: "u" },
  { path: "nodes", title: "Nodes", key: "n" },
  { path: "risks", title: "Risks", key: "i" },
  { path: "volumes", title: "Volumes", key: "v" },
  { path: "networks", title: "Networks", key: "w" },
  { path: "secrets", title: "Secrets", key: "e" },
  { path: "configs", title: "Configs", key: "c" },
] as const;
