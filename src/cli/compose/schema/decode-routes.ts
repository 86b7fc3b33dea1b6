import { errorMessage } from "../../../base/errors.ts";
import { parseRoute } from "../../../base/routes/route-text.ts";
import { type Decode, decoder, list, text } from "./decode.ts";

const route: Decode<string> = decoder(
  "a route as for --route, such as shop.example.com:8000",
  (tree, path, problems) => {
    const given = text(tree, path, problems);
    try {
      if (given !== undefined) parseRoute(given, path);
      return given;
    } catch (error) {
      problems.error(tree.location, errorMessage(error));
      return undefined;
    }
  },
);

/** Decodes `routes` and `x-routes`. */
export const routes = list(route);
