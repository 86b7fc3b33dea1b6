import { parseRoute } from "../../api/syntax/routes/route-text.ts";
import { errorMessage } from "../../base/errors.ts";
import { type Decode, decoder, list, text } from "../fields/decode.ts";
import { itemsOf, type Tree, textOf } from "../load/tree.ts";
import { type Problem, Problems } from "../problems.ts";

const route: Decode<string> = decoder(
  "a route as for --route, such as shop.example.com:8000",
  (tree, path, problems) => {
    if (tree.kind === "map") {
      problems.error(
        tree.location,
        `${path} must be a string, not a map: write HOST[/PATH]:PORT[,OPTION…], such as shop.example.com:8000,rate=100/m,compress`,
      );
      return undefined;
    }
    const value = text(tree, path, problems);
    const error = value === undefined ? undefined : routeError(value, path);
    if (error === undefined) return value;
    problems.error(tree.location, error);
    return undefined;
  },
);

const routeList = list(route);

/** Decodes the valid entries of `x-routes`. `checkRoutes` reports the others. */
export const extensionRoutes: Decode<string[]> = decoder(routeList.shape, (tree, path) =>
  routeList(tree, path, new Problems()),
);

/** Decodes `routes`, in which every mistake is an error. */
export const routes: Decode<string[]> = decoder(routeList.shape, (tree, path, problems) => {
  for (const { location, message } of routeMistakes(tree, path)) problems.error(location, message);
  return extensionRoutes(tree, path, problems);
});

/** A mistake in a list of routes. */
export interface RouteMistake extends Problem {
  /** The route that the author meant, if it is written as a string. */
  readonly text: string | undefined;
}

/** Finds the entries that are not routes. A route that is split into several entries counts as one mistake. */
export function routeMistakes(tree: Tree, path: string): RouteMistake[] {
  if (tree.kind !== "list") {
    const text = textOf(tree);
    const example = JSON.stringify(text && isRoute(text) ? text : "shop.example.com:8000");
    const message = `${path} must be a list of routes, such as [${example}]`;
    return [{ location: tree.location, message, text }];
  }
  return groupEntries(tree).flatMap(({ index, first, options }) => {
    const entryPath = `${path}[${index}]`;
    if (options.length === 0) {
      const captured = new Problems();
      route(first, entryPath, captured);
      return captured.errors.map((error) => ({ ...error, text: textOf(first) }));
    }
    const text = [textOf(first), ...options].join(",");
    const error = routeError(text, entryPath);
    const message =
      error === undefined
        ? `${entryPath}: ${options[0]} is a separate entry, as after any unquoted comma in [ ]; write the route as one entry in quotes: "${text}"`
        : `${error}; write a route and its options as one entry in quotes`;
    return { location: first.location, message, text };
  });
}

export function isRoute(text: string): boolean {
  return routeError(text, "route") === undefined;
}

// Attaches each entry of the form NAME or NAME=VALUE to the string before it. No route has that form.
function groupEntries(tree: Tree): { index: number; first: Tree; options: string[] }[] {
  const groups: ReturnType<typeof groupEntries> = [];
  for (const [index, item] of itemsOf(tree).entries()) {
    const [previous, text = ""] = [groups.at(-1), textOf(item)];
    if (previous && textOf(previous.first) && /^[a-z][\w-]*(=|$)/i.test(text))
      previous.options.push(text);
    else groups.push({ index, first: item, options: [] });
  }
  return groups;
}

function routeError(text: string, subject: string): string | undefined {
  try {
    parseRoute(text, subject);
    return undefined;
  } catch (error) {
    return errorMessage(error);
  }
}
