/**
 * The page that a signed-in user sees.
 *
 * @module
 */

import type { JSX } from "preact";
import { useEffect, useRef, useState } from "preact/hooks";
import { replacedPrimaryAdvice } from "../../src/model/replaced-primary.ts";
import type { TokenIdentity } from "../../adapters/shared/api-format/operator.ts";
import { isOwnStateOnly, sourceOf } from "../../adapters/shared/api-format/servers.ts";
import type { Stats } from "../../mod.ts";
import { type Feed, type FeedConnection, openFeed } from "../feed/feed.ts";
import { applyFrame, type DashboardState, INITIAL_STATE, renewed } from "../feed/state.ts";
import { type DashboardApi, messageOf } from "../feed/api.ts";
import { summarise } from "../text/summary.ts";
import { Sidebar } from "./sidebar.tsx";
import { Notices, PageHeader } from "./header.tsx";
import { History } from "./history.tsx";
import { Overview } from "./overview.tsx";
import { ActionDialog } from "./action-dialogs.tsx";
import { StatusIcon } from "./icons.tsx";
import type { PendingAction } from "./admin-controls.ts";
import { EventLog } from "./event-log.tsx";
import { Topology } from "./topology.tsx";

export interface PageProps {
  readonly caller: TokenIdentity;
  readonly api: DashboardApi;
  /** Called when the user signs out, or with a reason when the HTTP API rejects the token. */
  readonly onSignOut: (because?: string) => void;
}

export function Page({ caller, api, onSignOut }: PageProps): JSX.Element {
  const [state, setState] = useState<DashboardState>(INITIAL_STATE);
  const [connection, setConnection] = useState<FeedConnection>({ state: "connecting" });
  const [action, setAction] = useState<PendingAction>();
  const [problem, setProblem] = useState<string>();
  const feed = useRef<Feed>(undefined);
  useEffect(() => {
    feed.current = openFeed(api, {
      onFrame: (frame) => setState((previous) => applyFrame(previous, frame, Date.now())),
      onRenewal: () => setState(renewed),
      onConnection: (now) => now.state === "refused" ? onSignOut(now.because) : setConnection(now),
    });
    return () => feed.current?.close();
  }, [api]);
  const release = (id: string): void => {
    api.sendJson("POST", `endpoints/${encodeURIComponent(id)}/release`).then(
      () => setProblem(undefined),
      (error: unknown) => setProblem(`Releasing ${id} failed. ${messageOf(error)}`),
    );
  };
  const admin = caller.admin && { ...caller.admin, confirm: setAction, release };
  const isLost = connection.state === "lost";
  const { stats, failover } = state;
  return (
    <>
      <PageHeader name={caller.name} connection={connection} onSignOut={() => onSignOut()} />
      <main class={isLost ? "stale" : ""}>
        {stats === undefined ? <h1 class="summary">Loading …</h1> : (
          <>
            <Headline state={state} stats={stats} isLost={isLost} />
            {stats.sharing && <History stats={stats} at={state.at} />}
            <Topology state={state} stats={stats} admin={admin} />
            <Overview state={state} stats={stats} />
            <div class="below">
              <EventLog entries={state.entries} />
              <Sidebar stats={stats} />
            </div>
          </>
        )}
      </main>
      <Notices
        isLost={isLost}
        receivedAt={state.receivedAt}
        problem={problem}
        onReconnect={() => feed.current?.reconnectNow()}
        onDismiss={() => setProblem(undefined)}
      />
      {action && stats && admin && (
        <ActionDialog
          action={action}
          admin={admin}
          stats={stats}
          failover={failover}
          api={api}
          onClose={() => setAction(undefined)}
        />
      )}
    </>
  );
}

interface HeadlineProps {
  readonly state: DashboardState;
  readonly stats: Stats;
  readonly isLost: boolean;
}

/** The status headline. Screen readers announce each change, so it changes only when the cluster's state does. */
function Headline({ state: { failover }, stats, isLost }: HeadlineProps): JSX.Element {
  const { tone, text, impact } = summarise(stats, failover);
  const advice = stats.replacedPrimary && replacedPrimaryAdvice(stats.replacedPrimary);
  useEffect(() => {
    document.title = `${isLost ? "Connection lost" : text} · holdfast`;
    return () => void (document.title = "holdfast");
  }, [text, isLost]);
  return (
    <div class={`summary ${tone}`}>
      {isLost && <p class="none">The last known state:</p>}
      <h1 aria-live="polite">
        <StatusIcon tone={tone} /> {text}
      </h1>
      <p>{impact}</p>
      {advice && (
        <p class="notice">
          {advice.map(({ text, command }) => (
            <span key={text}>{text} {command && <code>{command}</code>}</span>
          ))}
        </p>
      )}
      <p class={isOwnStateOnly(stats) ? "notice" : "none"}>
        {sourceOf(stats)}
      </p>
      {stats.alerts.firing.length > 0 && (
        <ul class="alerts" aria-label="Alerts">
          {stats.alerts.firing.map((rule) => (
            <li key={rule}>
              <StatusIcon tone="down" /> Alert <strong>{rule}</strong>:{" "}
              {stats.alertMessages?.[rule]}
            </li>
          ))}
        </ul>
      )}
    </div>
  );
}
