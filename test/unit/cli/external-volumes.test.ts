import { similarNames } from "../../../src/client/text/similar-names.ts";
import { table } from "../../support/tables.ts";

const existing = ["shop_data", "shop_data", "blog_data", "uploads", "my_app_media"];

table("the volumes that resemble a missing one", (name: string) => similarNames(name, existing), {
  "differ by a typo": ["uplaods", ["uploads"]],
  "have a stack's prefix": ["data", ["blog_data", "shop_data"]],
  "have a prefix with an underscore": ["media", ["my_app_media"]],
  "lack the prefix": ["shop_uploads", ["uploads"]],
  "come closest first": ["shops_data", ["shop_data", "blog_data"]],
  "may be none": ["cache", []],
});
