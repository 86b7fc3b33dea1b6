import type { Project } from "./project.ts";
import type { Action, Scenario } from "./scenario.ts";

const services: Project["services"] = {
  web: { builder: "web", env: ["LEVEL", "REGION"] },
  worker: { builder: "worker", env: ["LEVEL"], config: ["LEVEL"] },
  proxy: {},
};
const edit: Action = { kind: "edit", services: ["web", "worker"] };
const setLevel: Action = { kind: "set", name: "LEVEL" };
const forgetEnvFile: Action = { kind: "deploy", forgets: "--env-file" };
const rollBack: Action = { kind: "rollback", back: 2, restores: false };

/** Fixed scenarios, each for a known way to change the wrong thing. */
export const examples: Readonly<Record<string, Scenario>> = {
  "shell-password": scenario([setLevel], {
    services: { web: { config: ["LEVEL", "DB_PASSWORD"], secret: ["DB_PASSWORD"] } },
    shells: { owner: ["DB_PASSWORD"] },
  }),
  "undeployed-edit": scenario([edit, { kind: "deploy", named: ["web"] }, setLevel]),
  "stray-service": scenario([{ kind: "stray" }, setLevel]),
  "stopped-service": scenario([
    { kind: "stop", services: ["web"] },
    setLevel,
    { kind: "start", services: ["web"] },
  ]),
  "build-secret": scenario([{ kind: "set", name: "BUILD_TOKEN" }]),
  "stored-build-arg": scenario([
    { kind: "set", name: "FLAVOR" },
    { kind: "deploy", named: ["web"] },
  ]),
  "run-build": scenario([
    edit,
    { kind: "run", service: "web", builds: false },
    { kind: "run", service: "web", builds: true },
  ]),
  "no-build": scenario([edit, { kind: "deploy", flag: "--no-build" }]),
  "build-arg": scenario([{ kind: "deploy", named: ["web"], flag: "--build-arg" }, setLevel]),
  "flag-and-dependency": scenario([{ kind: "deploy", named: ["web"], flag: "--no-cache" }], {
    services: { ...services, web: { builder: "web", dependsOn: ["worker"] } },
  }),
  "volumes-of-dependency": scenario([{ kind: "deploy", named: ["web"], flag: "-V" }], {
    services: { web: { dependsOn: ["db"] }, db: {} },
  }),
  "image-of-second-stack": scenario(
    [{ kind: "second stack" }, { kind: "deploy", named: ["worker"] }],
    {
      services: { ...services, worker: { builder: "web" } },
    },
  ),
  "forgotten-file": scenario([{ kind: "deploy", forgets: "-f" }]),
  "forgotten-env-file": scenario([forgetEnvFile]),
  "shell-and-unread-file": scenario([forgetEnvFile, { kind: "deploy" }, rollBack], {
    services: { web: { env: ["LEVEL", "DB_PASSWORD"] } },
    shells: { owner: ["DB_PASSWORD"] },
  }),
  "shell-secret-and-new-line": scenario([forgetEnvFile, forgetEnvFile], {
    services: { web: { env: ["LEVEL"], secret: ["DB_PASSWORD"] } },
    shells: { owner: ["DB_PASSWORD"] },
  }),
  "variable-of-ci": scenario([{ kind: "deploy", user: "ci" }, { kind: "deploy" }], {
    shells: { ci: ["REGION"] },
  }),
};

function scenario(actions: readonly Action[], project: Partial<Project> = {}): Scenario {
  return {
    project: { services, shells: {}, ...project },
    steps: actions.map((action) => ({ action })),
  };
}
