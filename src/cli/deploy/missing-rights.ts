import { covers } from "../../api/syntax/users/rights.ts";
import type { ReleaseJson } from "../../api/wire/release.ts";
import type { ServiceJson, ServiceSpecJson } from "../../api/wire/service.ts";
import { hasStatus, ignoring } from "../../client/routes/api-error.ts";
import { imageLabel } from "../../project/names.ts";
import { planBuilds, withImageNames } from "../../project/plan/plan-builds.ts";
import type { ServiceStep } from "../../project/plan/plan-stack.ts";
import { serviceSpecs } from "../../project/plan/present-services.ts";
import { type BuiltStack, imageOf } from "../../project/plan/resolve-images.ts";
import type { StackModel } from "../../project/schema/stack-model.ts";
import { fileRequests, networkRequests } from "../../project/specs/stack-objects.ts";
import { patiently } from "../patiently.ts";
import { makePlan } from "../plan/make-plan.ts";
import { withholdPrivileges } from "../plan/withhold.ts";
import type { Project } from "../project/open-project.ts";
import { readUpOffline, type UpFlags } from "../project/read-up.ts";
import type { Session } from "../session.ts";
import { type BuildFlags, buildImages, buildQueryOf } from "./build-images.ts";
import { deployersImages } from "./deployers-images.ts";

type Flags = BuildFlags & UpFlags & { readonly envFrom?: string };

/** Sees to it that a deploy which will be refused names all missing rights, and builds nothing. */
export class RightsCheck {
  readonly #session: Session;
  readonly #silent: Session;
  readonly #flags: Flags;
  #project: Project | undefined;
  #rights: Promise<readonly string[]> = Promise.resolve(["admin"]);
  #hasRefused = false;

  constructor(session: Session, flags: Flags) {
    this.#session = session;
    this.#silent = { ...session, print() {}, warn() {} };
    this.#flags = flags;
  }

  /** Asks for the user's rights, beside the deploy's first requests. Those report what is wrong with the connection. */
  begin(project: Project): void {
    const { client } = this.#session;
    this.#project = project;
    if (client.host.startsWith("unix://")) return;
    this.#rights = client.system.whoAmI().then(
      ({ Rights }) => Rights,
      () => [],
    );
  }

  /**
   * Like `buildImages`. A user with a role first makes a dry run of the builds, which takes their place if it finds the
   * images that run. So only a deploy that builds spends time on the question.
   */
  async build(
    running: { stack: string; services: readonly ServiceJson[]; releases: readonly ReleaseJson[] },
    model: StackModel,
    options: Parameters<typeof buildImages>[4],
  ): Promise<BuiltStack> {
    const { stack, services } = running;
    const builds = planBuilds(stack, model, options?.whole);
    if (builds.length > 0 && !(await this.#rights).includes("admin")) {
      // The check below or the real builds will say why this fails.
      const found = await buildImages(
        this.#silent,
        stack,
        model,
        { ...this.#flags, dryRun: true },
        options,
      ).catch(() => undefined);
      if (found !== undefined && runsAll(services, found)) return found;
      const named = withImageNames(stack, model);
      const plan = await patiently(this.#session, () =>
        makePlan(this.#silent, stack, named, "never", found?.images),
      );
      const specsOf = (isWanted: boolean) =>
        plan.services.filter((step) => needsRights(step) === isWanted).map(({ spec }) => spec);
      await this.#ask(stack, named, builds, specsOf(true), specsOf(false));
    } else if (builds.length > 0) {
      const kept = await deployersImages(this.#silent, running, model, this.#flags, options);
      return await buildImages(this.#session, stack, model, this.#flags, { ...options, kept });
    }
    return await buildImages(this.#session, stack, model, this.#flags, options);
  }

  /** Without the rights to its stack and variables, a deploy is refused at once. This adds what else the files need. */
  async explain(error: unknown, named: readonly string[]): Promise<never> {
    const project = this.#project;
    if (project === undefined || this.#hasRefused || !hasStatus(error, 403)) throw error;
    const rights = await this.#rights;
    const { envFrom = project.stack } = this.#flags;
    const has = (right: string) => covers(rights, right);
    const mayLook =
      has(`deploy=${project.stack}`) && (has(`deploy=${envFrom}`) || has(`env=${envFrom}`));
    if (has("admin") || mayLook) throw error;
    const fuller = await this.#askOffline(project, named).catch((other: unknown) => other);
    throw this.#hasRefused ? fuller : error;
  }

  async #askOffline(project: Project, named: readonly string[]): Promise<void> {
    const [{ stack }, { client }] = [project, this.#session];
    const model = withImageNames(
      stack,
      withoutProjectPaths(readUpOffline(project, this.#flags, named).model),
    );
    const [secrets, configs] = await Promise.all([client.secrets.list(), client.configs.list()]);
    const specs = serviceSpecs(stack, model, { services: [], networks: [], secrets, configs });
    await withholdPrivileges(client, specs).catch(ignoring(403));
    await this.#ask(stack, model, planBuilds(stack, model), specs, []);
  }

  async #ask(
    stack: string,
    model: StackModel,
    builds: ReturnType<typeof planBuilds>,
    Changed: ServiceSpecJson[],
    Unchanged: ServiceSpecJson[],
  ): Promise<void> {
    const intent = {
      Builds: builds.map((planned) => String(buildQueryOf(stack, planned, {}))),
      EnvFrom: this.#flags.envFrom ?? "",
      Changed,
      Unchanged,
      Networks: networkRequests(stack, model),
      Secrets: fileRequests(stack, model.secrets).map(({ Name }) => Name),
      Configs: fileRequests(stack, model.configs).map(({ Name }) => Name),
    };
    await this.#session.client.stacks.checkRights(stack, intent).catch((error: unknown) => {
      // An older daemon cannot tell, and the release reports a wrong spec in its own words.
      this.#hasRefused = hasStatus(error, 403);
      if (this.#hasRefused) throw error;
    });
  }
}

function runsAll(services: readonly ServiceJson[], { images }: BuiltStack): boolean {
  return [...images].every(([name, { id }]) =>
    services.some(
      ({ Spec }) => Spec.Labels[imageLabel] === name && imageOf(Spec).endsWith(`@${id}`),
    ),
  );
}

// A deployer may scale any service. Whether a service keeps what an administrator has added, only the release knows.
function needsRights({ present, changes }: ServiceStep): boolean {
  return (
    !present ||
    changes.some(({ field, after }) => after !== undefined && !field.startsWith("Mode."))
  );
}

// These become volumes and secrets of the stack, which need no further right.
function withoutProjectPaths(model: StackModel): StackModel {
  const { own = [], choices } = model.paths ?? {};
  const isPlaced = (path: string) =>
    choices?.has(path) ? choices.get(path) !== "bind" : own.includes(path);
  const services = model.services.map((service) => {
    const volumes = (service.fields.volumes ?? []).filter(({ source = "" }) => !isPlaced(source));
    return { ...service, fields: { ...service.fields, volumes } };
  });
  return { ...model, services };
}
