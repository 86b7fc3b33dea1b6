import { findingName } from "../../../api/syntax/findings.ts";
import type { CreateReleaseRequest } from "../../../gen/skep/CreateReleaseRequest.ts";
import type { Release } from "../../../gen/skep/Release.ts";
import { type FileSpec, fileTables } from "../../../manager/common/file-references.ts";
import { specName } from "../../../model/object-name.ts";
import { hasSucceeded } from "../../../model/releases.ts";
import type { StoreView } from "../../../store/store-view.ts";
import { requestedContent } from "../../deploys/manager/releases/deployed-files.ts";
import { checkoutSource, digestOf, sharedSource } from "../../secrets/manager/sources.ts";
import type { Finding } from "./finding.ts";

/**
 * Reports each private file that would fill a secret or config which has had nothing from this checkout. While only one
 * checkout deploys a stack, it may bring any file. The shell is never asked about.
 */
export function privateContentFindings(
  view: StoreView,
  request: CreateReleaseRequest,
  releases: readonly Release[],
): Finding[] {
  const { stack, origin, checkoutFacts } = request;
  if (!origin?.place) return [];
  const own = checkoutSource(origin.place);
  const places = releases.filter(hasSucceeded).flatMap((release) => release.origin?.place ?? []);
  const isShared = places.some((place) => checkoutSource(place) !== own);
  const findings = fileTables.flatMap((table) => {
    const specs: readonly FileSpec[] = request[`${table}s`];
    return specs.flatMap((spec): Finding | [] => {
      const { path } =
        checkoutFacts?.privateContents.find(
          (content) => content.table === table && content.name === specName(spec),
        ) ?? {};
      if (!path) return [];
      const { verdict, sources } = requestedContent(view, request, table, spec);
      const others = sources.filter(({ name }) => ![own, sharedSource, ""].includes(name));
      // A blank file is more likely a missing secret of a CI job than an edit.
      const isDoubtful =
        verdict === "new" || (verdict === "changed" && spec.data.toString().trim() === "");
      if (!isDoubtful || (!isShared && others.length === 0)) return [];
      const data = view.byName(table, specName(spec))?.spec?.data;
      const runningDigest = data && digestOf(data);
      const sender = others.findLast(({ digest }) => digest === runningDigest)?.name;
      const shown = path.startsWith("../") ? path : `./${path}`;
      const finding = {
        kind: "values",
        name: findingName("values", path),
        stack,
        service: "",
      } as const;
      if (data === undefined) {
        const text = `this deploy sends this checkout's private ${shown}, which the stack has not had`;
        return { ...finding, text, advice: "" };
      }
      const text = sender
        ? `this deploy replaces the private ${shown}, sent from ${sender}`
        : `this deploy replaces ${table} ${specName(spec)} with this checkout's private ${shown}`;
      return { ...finding, text, advice: "move yours away to keep what runs" };
    });
  });
  // Several secrets and configs may share a file.
  return findings.filter(({ name }, at) => findings.findIndex((f) => f.name === name) === at);
}
