import { useErrorBoundary, useLayoutEffect, useRef } from "preact/hooks";
import { errorMessage } from "../../../base/errors.ts";
import { Allowed } from "../components/allowed.tsx";
import { Empty, ErrorNotice, Page } from "../components/page.tsx";
import { Problems } from "../components/problems.tsx";
import { Status } from "../components/status.tsx";
import { loginError, path } from "../navigation/address.ts";
import { href } from "../navigation/location.ts";
import { isTokenRejected, useCluster } from "../state/live.ts";
import { useStore } from "../state/store.ts";
import { switchTheme, theme } from "../state/theme.ts";
import { ActionMessages } from "./action-messages.tsx";
import { Route } from "./routes.tsx";
import { sectionGroups } from "./sections.ts";
import { SharedPolls, StaleBanner } from "./shared-polls.tsx";
import { Shortcuts } from "./shortcuts.tsx";

export function App() {
  const parts = useStore(path);
  const main = useRef<HTMLElement>(null);
  // The leading path segments identify the page, such as services/ID or releases/STACK/NUMBER. Later ones select
  // something within it.
  const page = parts.slice(0, parts[0] === "releases" ? 3 : 2).join("/");
  useLayoutEffect(() => {
    if (!main.current?.contains(document.activeElement)) main.current?.focus();
    scrollTo(0, 0);
  }, [page]);
  if (useStore(isTokenRejected)) return <KeyNeeded />;
  return (
    <SharedPolls>
      <TopBar section={parts[0] ?? ""} />
      <main ref={main} tabIndex={-1}>
        <ActionMessages />
        <Content key={page} parts={parts} />
      </main>
    </SharedPolls>
  );
}

function TopBar({ section }: { readonly section: string }) {
  const { daemon, problem } = useCluster();
  const dark = useStore(theme) === "dark";
  return (
    <header class="top">
      <a class="brand" href={href()}>
        <img src="/icon.svg" alt="" width="26" height="26" />
        Skep
      </a>
      <nav aria-label="Sections">
        {Object.entries(sectionGroups).map(([group, sections]) => (
          <div key={group}>
            <span>{group}</span>
            {sections.map((entry) => {
              const link = (
                <a
                  key={entry.path}
                  href={href(entry.path)}
                  aria-current={entry.path === section && "page"}
                >
                  {entry.title}
                </a>
              );
              return entry.needs ? (
                <Allowed key={entry.path} to={entry.needs}>
                  {link}
                </Allowed>
              ) : (
                link
              );
            })}
          </div>
        ))}
      </nav>
      <div class="row muted">
        <span title={daemon?.host}>
          {problem && <Status tone="bad" text="Not live" />}
          {!problem && daemon && <Status tone="good" text={`Live from ${daemon.name}`} />}
        </span>
        <Shortcuts />
        <button type="button" class="quiet" onClick={switchTheme}>
          {dark ? "Light" : "Dark"} theme
        </button>
      </div>
    </header>
  );
}

function Content({ parts }: { readonly parts: readonly string[] }) {
  const { daemon, problem } = useCluster();
  const [error] = useErrorBoundary((cause) => reportError(cause));
  if (error !== undefined) {
    return (
      <Page title="This page cannot be shown">
        <ErrorNotice error={`${errorMessage(error)}. Reload the page to try again.`} />
      </Page>
    );
  }
  if (daemon === undefined) {
    return (
      <Page title={problem?.title ?? "Connecting…"}>
        {problem && <Empty>{problem.detail}</Empty>}
        <Problems matches={() => true} />
      </Page>
    );
  }
  return (
    <>
      <StaleBanner />
      <Route path={parts} />
    </>
  );
}

function KeyNeeded() {
  return (
    <main class="alone">
      <img src="/icon.svg" alt="" width="56" height="56" />
      <Page title="This browser needs a key">
        <ErrorNotice error={useStore(loginError)} />
        <p>
          Each address that <code>skep dashboard</code> prints admits one browser. Press Enter in
          its terminal to get a new address, and open that here.
        </p>
      </Page>
    </main>
  );
}
