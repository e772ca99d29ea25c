/**
 * The dialogs of the admin actions: add, isolate, remove and fail over.
 *
 * @module
 */

import type { JSX } from "preact";
import { useState } from "preact/hooks";
import type { FailoverReport, IsolationResult, Stats } from "../../mod.ts";
import type { FailoverProgress } from "../feed/state.ts";
import type { DashboardApi } from "../feed/api.ts";
import { type FailoverPlan, planOf } from "../text/failover-plan.ts";
import { duration } from "../text/numbers.ts";
import { Dialog } from "./dialog.tsx";
import { fieldOf } from "./field.ts";
import type { PendingAction } from "./admin-controls.ts";

export interface ActionDialogProps {
  readonly action: PendingAction;
  readonly stats: Stats;
  readonly failover: FailoverProgress | undefined;
  readonly api: DashboardApi;
  readonly onClose: () => void;
}

export function ActionDialog(props: ActionDialogProps): JSX.Element | null {
  const { action, api, onClose } = props;
  switch (action.kind) {
    case "add":
      return <Add api={api} onClose={onClose} />;
    case "failover":
      return <Failover {...props} from={action.from} to={action.to} />;
    case "isolate":
      return (
        <Dialog
          title={`Isolate ${action.id}?`}
          confirmLabel="Isolate"
          onClose={onClose}
          onConfirm={async () => {
            const route = `${routeOf(action.id)}/isolate`;
            const { reach } = await api.sendJson<IsolationResult>("POST", route);
            return reach === "all" || props.stats.sharing === undefined
              ? undefined
              : `This applies only to the process that serves this page: its store does not support operator commands.`;
          }}
        >
          <p>
            {action.id === props.stats.primary
              ? `This endpoint is the primary: writes fail until you release it. Running calls can finish.`
              : `Running calls can finish. New calls go to other endpoints until you release this endpoint.`}
          </p>
        </Dialog>
      );
    case "remove":
      return (
        <Dialog
          title={`Remove ${action.id}?`}
          confirmLabel="Remove"
          isDangerous
          onClose={onClose}
          onConfirm={async () => {
            await api.sendJson("DELETE", routeOf(action.id));
            return undefined;
          }}
        >
          {action.id === props.stats.primary && (
            <p>This endpoint is the primary: writes fail until there is another one.</p>
          )}
          <p>
            Running calls can finish, then the endpoint's connections are closed. The database
            server keeps running. To use it again, add it as a new endpoint.
          </p>
        </Dialog>
      );
    default:
      return action satisfies never;
  }
}

function routeOf(id: string): string {
  return `endpoints/${encodeURIComponent(id)}`;
}

function Failover(props: ActionDialogProps & { from: string; to: string }): JSX.Element | null {
  const { stats, failover, api, onClose, from, to } = props;
  // Keeps showing the confirmed plan while the request runs, even if the old primary's health changes.
  const [confirmedPlan, setConfirmedPlan] = useState<FailoverPlan>();
  const find = (id: string) => stats.endpoints.find((endpoint) => endpoint.id === id);
  const [old, next] = [find(from), find(to)];
  if (old === undefined || next === undefined) return null;
  const plan = confirmedPlan ?? planOf(old, next);
  const { steps, risk, isForced } = plan;
  return (
    <Dialog
      title={`Promote ${to} to primary?`}
      confirmLabel={isForced ? "Fail over" : "Switch over"}
      isDangerous={isForced}
      onClose={onClose}
      progress={
        <ol class="progress" aria-live="polite">
          {failover?.phase === "running" &&
            failover.steps.map((step) => <li key={step}>{step}</li>)}
        </ol>
      }
      onConfirm={async () => {
        setConfirmedPlan(plan);
        const report = await api.sendJson<FailoverReport>("POST", "failover", { from, to })
          .finally(() => setConfirmedPlan(undefined));
        const { pauseMs, elapsedMs } = report;
        const paused = pauseMs === undefined ? "" : `, and writes waited ${duration(pauseMs)}`;
        return `${to} is the primary now. The change took ${duration(elapsedMs)}${paused}.`;
      }}
    >
      <ol class="plan">{steps.map((step) => <li key={step}>{step}</li>)}</ol>
      <p class="risk">{risk}</p>
    </Dialog>
  );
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
