/**
 * Changes and alerts in the stored state. Like the servers (`identity/server-codec.ts`), each is stored as the id of an
 * endpoint, which an earlier release keeps when it writes: `@<change> <key> <time> <reason>`, and
 * `@<phase> <key> <time> <number> <reporter>`.
 *
 * @module
 */

import { type Cluster, MAX_ALERTS, type StoredAlert, type StoredChange } from "./state.ts";
import { MAX_CHANGES } from "../../model/shared-state.ts";

const CHANGE = /^@(down|back|primary|isolated|released) (\w+) (-?\d+) (.*)$/;
const ALERT = /^@(firing|resolved) (\w+) (-?\d+) (\d+) (.*)$/;

type Records = Pick<Cluster, "alerts" | "changes">;

/** The oldest changes come last, because an earlier release keeps 64 endpoints. */
export function recordIds(
  alerts: readonly StoredAlert[] = [],
  changes: readonly StoredChange[] = [],
): readonly string[] {
  return [
    ...alerts.map(({ phase, key, at, number, by }) => `@${phase} ${key} ${at} ${number} ${by}`),
    ...changes.map(({ change, key, at, because }) => `@${change} ${key} ${at} ${because}`),
  ];
}

export function isRecordId(id: string): boolean {
  return CHANGE.test(id) || ALERT.test(id);
}

/** The records among the stored ids. */
export function recordsIn(ids: readonly string[]): Records {
  const rows = (form: RegExp, limit: number): RegExpExecArray[] =>
    ids.map((id) => form.exec(id)).filter((row) => row !== null).slice(0, limit);
  const alerts = rows(ALERT, MAX_ALERTS).map(([, phase, key, at, number, by]) => {
    return { key, phase, at: Number(at), number: Number(number), by };
  });
  const changes = rows(CHANGE, MAX_CHANGES).map(([, change, key, at, because]) => {
    return { key, change, at: Number(at), because };
  });
  // The forms admit only the known words, and have no optional group.
  return { ...(alerts[0] && { alerts }), ...(changes[0] && { changes }) } as Records;
}
