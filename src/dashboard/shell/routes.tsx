import { Empty, Page } from "../components/page.tsx";
import { href } from "./location.ts";

/** The page for the parts of an address. */
export function Route({ path }: { readonly path: readonly string[] }) {
  const [section = ""] = path;
  if (section === "") return <Page title="Overview" />;
  return (
    <Page title="Page not found">
      <Empty>
        The console has no such page. Go to the <a href={href()}>overview</a>.
      </Empty>
    </Page>
  );
}
