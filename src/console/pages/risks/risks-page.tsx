import { useState } from "preact/hooks";
import type { NodeCheckJson } from "../../../api/wire/swarm-check.ts";
import { byRemedy, lossLines, type RiskLine } from "../../../client/text/risk-lines.ts";
import { api } from "../api/daemon.ts";
import { Allowed } from "../components/allowed.tsx";
import { LoadError } from "../components/load-error.tsx";
import { Card, Empty, Page } from "../components/page.tsx";
import { Status } from "../components/status.tsx";
import { href } from "../navigation/location.ts";
import { useLoaded } from "../state/use-polled.ts";
import "./risks.css";

/** The results of `skep swarm check`. Each check runs diagnostics on all hosts, so the page does not poll. */
export function RisksPage() {
  const [round, setRound] = useState(0);
  return (
    <Page
      title="Risks"
      subtitle="What the loss of each host would cost, what expires, and what the hosts need."
      actions={
        <Allowed to={["swarm.check"]}>
          <button type="button" onClick={() => setRound(round + 1)}>
            Check again
          </button>
        </Allowed>
      }
    >
      <Check key={round} />
    </Page>
  );
}

function Check() {
  const loaded = useLoaded(api.swarm.check, [], "");
  const { Nodes = [], Expiries = [] } = loaded.value ?? {};
  return (
    <>
      <LoadError of={loaded} />
      {!loaded.value && !loaded.error && <Empty>The hosts are being examined…</Empty>}
      {Expiries.length > 0 && (
        <Card title="Expiring">
          <Lines lines={Expiries.map((expiry) => ({ ...expiry, Kind: "certificate" }))} />
        </Card>
      )}
      {Nodes.map((node) => (
        <Host key={node.ID} node={node} />
      ))}
    </>
  );
}

function Host({ node: { ID, Hostname, Loss, Findings } }: { readonly node: NodeCheckJson }) {
  const lines = lossLines(Loss);
  const isDown = Findings.some(({ Kind }) => Kind === "down");
  return (
    <Card title={Hostname} actions={<a href={href("nodes", ID)}>Show node</a>}>
      {isDown && <Status tone="bad" text="down" />}
      {lines.length > 0 && <h3>If it is lost</h3>}
      {lines.length === 0 && !isDown && <p class="muted">Its loss would cost nothing.</p>}
      <Lines lines={lines} />
      {Findings.length > 0 && <h3>Now</h3>}
      <Lines lines={Findings} />
    </Card>
  );
}

function Lines({ lines }: { readonly lines: readonly RiskLine[] }) {
  return (
    <>
      {byRemedy(lines).map(([remedy, group]) => (
        <div key={remedy} class="risk">
          {group.map(({ Text }) => (
            <p key={Text}>{Text}</p>
          ))}
          <p class="muted">→ {withCommandsAsCode(remedy)}</p>
        </div>
      ))}
    </>
  );
}

// Because of the capture group, the parts at odd indexes are the quoted commands.
function withCommandsAsCode(text: string) {
  return text
    .split(/"((?:skep|systemctl|journalctl) [^"]*)"/)
    .map((part, index) => (index % 2 === 0 ? part : <code key={part}>{part}</code>));
}
