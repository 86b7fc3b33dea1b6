import {
  checkEnvTexts,
  checkVariables,
  sourcesLengthMax,
  variablesMax,
} from "../../../api/syntax/variables/limits.ts";
import type {
  BuildRecordsJson,
  ImportsJson,
  InputsJson,
  ProjectInputsJson,
} from "../../../api/wire/variables.ts";
import type { BuildRecords } from "../../../gen/skep/BuildRecords.ts";
import type { Imports } from "../../../gen/skep/Imports.ts";
import type { ReleaseInputs } from "../../../gen/skep/ReleaseInputs.ts";
import type { ServiceInputs } from "../../../gen/skep/ServiceInputs.ts";
import type { JsonObject } from "../fields/json-object.ts";

/**
 * The JSON of a release's inputs: the files and variables from which its specs were rendered. See `InputsJson` for the
 * fields.
 */
export function inputsJson(inputs: ReleaseInputs): InputsJson {
  const { earlier, builds } = inputs;
  return {
    ...projectInputsJson(inputs),
    ...(inputs.preview && { Preview: inputs.preview }),
    ...(earlier && {
      Earlier: earlier.groups.map((group) => ({
        ...projectInputsJson(group),
        Services: group.services,
      })),
    }),
    ...(builds && { Builds: buildsJson(builds) }),
    Changed: inputs.changed,
    BasedOn: inputs.basedOn,
    PublicNames: inputs.publicNames,
    FolderInRepository: inputs.folderInRepository,
  };
}

function projectInputsJson(inputs: Omit<ServiceInputs, "services">): ProjectInputsJson {
  return {
    Stored: inputs.stored,
    ...(inputs.imports && { Imports: importsJson(inputs.imports) }),
    Shell: inputs.shell,
    Folder: inputs.folder,
    Profiles: inputs.profiles,
    Files: inputs.files.map(({ kind, path, text, owner, lineOwners, omittedNames }) => ({
      Kind: kind,
      Path: path,
      Text: text,
      Owner: owner,
      ...(Object.keys(lineOwners).length > 0 && { LineOwners: lineOwners }),
      ...(omittedNames.length > 0 && { OmittedNames: omittedNames }),
    })),
  };
}

function buildsJson({ secretVersions, services }: BuildRecords): BuildRecordsJson {
  return {
    SecretVersions: secretVersions,
    Services: services.map((build) => ({
      Name: build.name,
      Arguments: build.arguments,
      Pending: build.pending,
    })),
  };
}

/** Throws status 400. The size of the files counts towards that of the release. */
export function readInputs(json: JsonObject): ReleaseInputs {
  const [next, builds] = [json.object("NextImports"), json.object("Builds")];
  const preview = json.enumValue("Preview", { plain: "plain", isolated: "isolated" }, "");
  const groups = json.objects("Earlier", (group) => ({
    ...readProjectInputs(group),
    services: readNames(group, "Services"),
  }));
  return {
    ...readProjectInputs(json),
    ...(next && { nextImports: readImports(next) }),
    ...(preview && { preview }),
    ...(groups.length > 0 && { earlier: { groups } }),
    ...(builds && { builds: readBuilds(builds) }),
    changed: readNames(json, "Changed"),
    basedOn: json.integer("BasedOn"),
    publicNames: readNames(json, "PublicNames"),
    folderInRepository: json.text("FolderInRepository"),
  };
}

function readBuilds(json: JsonObject): BuildRecords {
  return {
    secretVersions: json.textMap("SecretVersions"),
    services: json.objects("Services", (build) => ({
      name: build.text("Name"),
      arguments: readNames(build, "Arguments"),
      pending: readNames(build, "Pending"),
    })),
  };
}

function readProjectInputs(json: JsonObject): Omit<ServiceInputs, "services"> {
  const imports = json.object("Imports");
  return {
    ...(imports && { imports: readImports(imports) }),
    stored: readValues(json, "Stored"),
    shell: json.textMap("Shell"),
    folder: json.text("Folder"),
    profiles: json.texts("Profiles"),
    files: json.objects("Files", (file) => ({
      kind: file.text("Kind"),
      path: file.text("Path"),
      text: file.text("Text"),
      owner: file.text("Owner"),
      lineOwners: file.textMap("LineOwners"),
      omittedNames: readNames(file, "OmittedNames"),
    })),
  };
}

export function readValues(json: JsonObject, key: string): Record<string, string> {
  const values = json.textMap(key);
  checkVariables(values);
  return values;
}

export function readNames(json: JsonObject, key: string): string[] {
  const names = json.texts(key);
  if (names.length > variablesMax)
    throw json.invalidField(key, `there are more than ${variablesMax}`);
  return names;
}

export function importsJson({ files, marks }: Imports): ImportsJson {
  return {
    Files: files.map(({ kind, path, text, values }) => ({
      Kind: kind,
      Path: path,
      Text: text,
      Values: values,
    })),
    Marks: marks,
  };
}

/** Throws status 400. */
export function readImports(json: JsonObject): Imports {
  const files = json.objects("Files", (file) => ({
    kind: file.enumValue("Kind", { dotenv: "dotenv", env: "env", values: "values" }, "env"),
    path: file.text("Path"),
    text: file.text("Text"),
    values: readValues(file, "Values"),
    user: "",
    at: null,
  }));
  checkEnvTexts(files.map(({ path, text }) => path + text));
  const sources = json.objects("Sources", (source) => ({
    checkout: source.text("Checkout"),
    path: source.text("Path"),
    digests: source.textMap("Digests"),
  }));
  if (JSON.stringify(sources).length > sourcesLengthMax)
    throw json.invalidField("Sources", `they have more than ${sourcesLengthMax} characters`);
  return {
    files,
    marks: readValues(json, "Marks"),
    ...(json.has("Sources") && { sources: { sources } }),
    replaced: readNames(json, "Former"),
  };
}
