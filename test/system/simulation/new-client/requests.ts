/** The application's requests, and what their callers see. */

import { checkHealth } from "../../../../src/check-health.ts";
import { sessionPerRequest } from "../../../../adapters/integrations/requests/session-per-request.ts";
import type { Stats } from "../../../../src/client/stats-types.ts";
import { HoldfastError } from "../../../../src/errors.ts";
import type { Holdfast } from "../../../../src/holdfast.ts";
import type { Handler } from "./clients.ts";

export interface Outcome {
  /** The server's id, or the error's code. */
  readonly result: string;
  readonly elapsedMs: number;
  readonly message?: string;
  readonly cookie?: string | undefined;
}

/** The fields of the statistics that describe the servers, and not one client's traffic. */
export type Status = Readonly<Record<string, string>>;

function timed(call: (db: Holdfast) => Promise<Omit<Outcome, "elapsedMs">>): Handler<Outcome> {
  return async (db) => {
    const startedAt = Date.now();
    const outcome = await call(db).catch((error: unknown) => {
      if (!(error instanceof HoldfastError)) throw error;
      return { result: error.code, message: error.message };
    });
    return { ...outcome, elapsedMs: Date.now() - startedAt };
  };
}

/** One statement, in a session of its own, so that the client's earlier writes do not route it. */
export function statement(text: string): Handler<Outcome> {
  return timed(async (db) => ({ result: (await db.session().query(text)).servedBy }));
}

/** A read with the default preference. */
export function primaryRead(text: string): Handler<Outcome> {
  return timed(async (db) => ({
    result: (await db.session().query(text, [], { readPreference: "primary" })).servedBy,
  }));
}

export function transaction(text: string): Handler<Outcome> {
  return timed(async (db) => ({
    result: (await db.session().transaction((tx) => tx.query(text))).servedBy,
  }));
}

/** One statement for a browser, which keeps its bookmark in a cookie. */
export function visit(text: string, cookie = ""): Handler<Outcome> {
  return timed(async (db) => {
    let result = "";
    const handle: (request: Request) => Promise<Response> = sessionPerRequest(db, async () => {
      result = (await db.query(text)).servedBy;
      return new Response();
    }, { bookmark: "cookie" });
    const { headers } = await handle(new Request("https://shop.example/", { headers: { cookie } }));
    return { result, cookie: headers.get("set-cookie")?.split(";")[0] };
  });
}

export function failover(from: string, to: string): Handler<Outcome> {
  return timed((db) => db.failover(from, to).then(() => ({ result: to })));
}

/** As `GET /stats` gathers it. */
export const freshStatus: Handler<Status> = async (db, ctx) => {
  await checkHealth(db, "statistics", ctx.waitUntil);
  return statusOf(db.stats());
};

export function statusOf({ primary, disputed, alerts, endpoints }: Stats): Status {
  const status: Record<string, string> = {};
  if (primary !== undefined) status["primary"] = primary;
  if (disputed !== undefined) status["disputed"] = disputed.toSorted().join();
  for (const rule of alerts.firing) status[`alert ${rule}`] = "firing";
  for (const { id, role, health, replicationStopped } of endpoints) {
    status[`role of ${id}`] = role;
    status[`health of ${id}`] = health;
    if (replicationStopped === true) status[`replication of ${id}`] = "stopped";
  }
  return status;
}
