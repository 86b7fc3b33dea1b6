import {
  checkEnvTexts,
  checkVariables,
  variablesMax,
} from "../../../api/syntax/variables/limits.ts";
import type { ImportsJson, InputsJson } from "../../../api/wire/variables.ts";
import type { Imports } from "../../../gen/skep/Imports.ts";
import type { ReleaseInputs } from "../../../gen/skep/ReleaseInputs.ts";
import type { JsonObject } from "../fields/json-object.ts";

export function inputsJson(inputs: ReleaseInputs): InputsJson {
  return {
    Stored: inputs.stored,
    ...(inputs.imports && { Imports: importsJson(inputs.imports) }),
    ...(inputs.preview && { Preview: inputs.preview }),
    Changed: inputs.changed,
    BasedOn: inputs.basedOn,
    PublicNames: inputs.publicNames,
    Shell: inputs.shell,
    Folder: inputs.folder,
    FolderInRepository: inputs.folderInRepository,
    Profiles: inputs.profiles,
    Files: inputs.files.map(({ kind, path, text, owner }) => ({
      Kind: kind,
      Path: path,
      Text: text,
      Owner: owner,
    })),
  };
}

/** Throws status 400. The size of the files counts towards that of the release. */
export function readInputs(json: JsonObject): ReleaseInputs {
  const [imports, next] = [json.object("Imports"), json.object("NextImports")];
  const preview = json.enumValue("Preview", { plain: "plain", isolated: "isolated" }, "");
  return {
    ...(imports && { imports: readImports(imports) }),
    ...(next && { nextImports: readImports(next) }),
    ...(preview && { preview }),
    stored: readValues(json, "Stored"),
    changed: readNames(json, "Changed"),
    basedOn: json.integer("BasedOn"),
    publicNames: readNames(json, "PublicNames"),
    shell: json.textMap("Shell"),
    folder: json.text("Folder"),
    folderInRepository: json.text("FolderInRepository"),
    profiles: json.texts("Profiles"),
    files: json.objects("Files", (file) => ({
      kind: file.text("Kind"),
      path: file.text("Path"),
      text: file.text("Text"),
      owner: file.text("Owner"),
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
  if (names.length > variablesMax) throw json.refusal(key, `there are more than ${variablesMax}`);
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
  return { files, marks: readValues(json, "Marks") };
}
