/**
 * The dialogs of the admin actions: add, isolate, remove and fail over.
 *
 * @module
 */

import type { JSX } from "preact";
import { useEffect, useState } from "preact/hooks";
import type { FailoverPreview } from "../../adapters/shared/api-format/operator.ts";
import type { FailoverReport, Stats } from "../../mod.ts";
import type { FailoverProgress } from "../feed/state.ts";
import { type DashboardApi, messageOf } from "../feed/api.ts";
import { duration } from "../text/numbers.ts";
import { Dialog } from "./dialog.tsx";
import { fieldOf } from "./field.ts";
import type { AdminControls, PendingAction } from "./admin-controls.ts";

export interface ActionDialogProps {
  readonly action: PendingAction;
  readonly admin: AdminControls;
  readonly stats: Stats;
  readonly failover: FailoverProgress | undefined;
  readonly api: DashboardApi;
  readonly onClose: () => void;
}

export function ActionDialog(props: ActionDialogProps): JSX.Element {
  const { action } = props;
  switch (action.kind) {
    case "add":
      return <Add {...props} />;
    case "failover":
      return <Failover {...props} from={action.from} to={action.to} />;
    case "isolate":
      return <Isolate {...props} id={action.id} />;
    case "remove":
      return <Remove {...props} id={action.id} />;
    default:
      return action satisfies never;
  }
}

function routeOf(id: string): string {
  return `endpoints/${encodeURIComponent(id)}`;
}

function Isolate(
  { id, admin, stats, api, onClose }: ActionDialogProps & { id: string },
): JSX.Element {
  return (
    <Dialog
      title={`Isolate ${id}?`}
      confirmLabel="Isolate"
      onClose={onClose}
      onConfirm={() => api.sendJson("POST", `${routeOf(id)}/isolate`).then(() => undefined)}
    >
      <p>
        {id === stats.primary
          ? "This endpoint is the primary: writes are stopped until you release it. Running calls can finish."
          : "Running calls can finish. New calls go to other endpoints until you release this endpoint."}
      </p>
      <p>
        {admin.isolationReach === "all"
          ? "This applies to all processes that share the store."
          : "This applies to this process only, because it has no store that passes commands on."}
      </p>
    </Dialog>
  );
}

function Remove(
  { id, admin, stats, api, onClose }: ActionDialogProps & { id: string },
): JSX.Element {
  const isOutdated = stats.endpoints.some((one) => one.id === id && one.role === "outdated");
  return (
    <Dialog
      title={`Remove ${id}?`}
      confirmLabel="Remove"
      isDangerous
      onClose={onClose}
      onConfirm={() => api.sendJson("DELETE", routeOf(id)).then(() => undefined)}
    >
      {id === stats.primary && (
        <p>This endpoint is the primary: writes are stopped until there is another one.</p>
      )}
      <p>
        <strong>This applies to this process only, until it restarts.</strong> To remove {id}{" "}
        for good, take it out of your configuration.
        {admin.isolationReach === "all" && " To stop the calls of all processes now, isolate it."}
      </p>
      <p>
        Running calls can finish, then the endpoint's connections are closed. The database server is
        not stopped.
        {isOutdated && " If it runs as a primary, other clients can still write to it."}
      </p>
    </Dialog>
  );
}

function Failover(props: ActionDialogProps & { from: string; to: string }): JSX.Element {
  const { stats, failover, api, onClose, from, to } = props;
  const [preview, setPreview] = useState<FailoverPreview>();
  const [isRunning, setIsRunning] = useState(false);
  // The plan follows the state of the two servers, until it is confirmed.
  const states = stats.endpoints.filter(({ id }) => id === from || id === to)
    .map(({ health, circuit, role }) => [health, circuit, role]).join();
  useEffect(() => {
    if (isRunning) return;
    const replaced = new AbortController();
    void api.sendJson<FailoverPreview>("GET", `failover?${new URLSearchParams({ from, to })}`)
      .catch((error: unknown) => ({
        obstacle: messageOf(error),
        steps: [],
        risks: [],
        isLossless: false,
      }))
      .then((next) => replaced.signal.aborted || setPreview(next));
    return () => replaced.abort();
  }, [states, isRunning]);
  const label = preview?.isLossless ? "Switch over" : "Fail over";
  return (
    <Dialog
      title={`Promote ${to} to primary?`}
      confirmLabel={preview && preview.obstacle === undefined ? label : undefined}
      isDangerous={!preview?.isLossless}
      onClose={onClose}
      progress={
        <ol class="progress" aria-live="polite">
          {failover?.phase === "running" &&
            failover.steps.map((step) => <li key={step}>{step}</li>)}
        </ol>
      }
      onConfirm={async () => {
        setIsRunning(true);
        try {
          return reportText(await api.sendJson<FailoverReport>("POST", "failover", { from, to }));
        } catch (error) {
          setIsRunning(false);
          throw error;
        }
      }}
    >
      {preview === undefined && <p class="none">Checking {from} and {to} …</p>}
      {preview?.obstacle !== undefined && <p class="problem" role="alert">{preview.obstacle}</p>}
      <ol class="plan">{preview?.steps.map((step) => <li key={step}>{step}</li>)}</ol>
      {preview?.risks.map((risk) => <p key={risk} class="risk">{risk}</p>)}
    </Dialog>
  );
}

function reportText({ to, promoted, pauseMs, elapsedMs }: FailoverReport): string {
  const paused = pauseMs === undefined ? "" : `, and writes waited ${duration(pauseMs)}`;
  const result = promoted
    ? `${to} is the primary now.`
    : `holdfast sends the writes to ${to} now. No server was promoted.`;
  return `${result} The change took ${duration(elapsedMs)}${paused}.`;
}

function Add({ api, onClose }: Pick<ActionDialogProps, "api" | "onClose">): JSX.Element {
  return (
    <Dialog
      title="Add an endpoint"
      confirmLabel="Add"
      onClose={onClose}
      onConfirm={async (form) => {
        const [id, url, role] = ["id", "url", "role"].map((name) => fieldOf(form, name));
        await api.sendJson("POST", "endpoints", { id, url, ...role ? { role } : {} });
        return undefined;
      }}
    >
      <p>This applies to this process only, until it restarts.</p>
      <label>
        Name <input name="id" required autocomplete="off" spellcheck={false} />
      </label>
      <label>
        Connection URL
        <input
          name="url"
          required
          autocomplete="off"
          spellcheck={false}
          placeholder="postgres://user:password@host/database"
        />
      </label>
      <label>
        Role
        <select name="role">
          <option value="">Detect automatically</option>
          <option value="replica">Replica</option>
          <option value="primary">Primary</option>
        </select>
      </label>
    </Dialog>
  );
}
