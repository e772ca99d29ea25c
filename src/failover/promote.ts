/**
 * Promotion of a replica, by the server itself or by the hook `recovery.promote`. The hook calls a provider's interface, which
 * takes seconds, so it is not called again at once.
 *
 * The hook resolves when the provider has accepted the request. It may be called again, also by another process:
 * after an error (three tries at most), or after 5 s without effect. Without the hook, the connectors for Neon and
 * PlanetScale promote nothing.
 *
 * @module
 */

import type { ServerSessions } from "./server-sessions.ts";
import { wait, withTimeout } from "../async/wait.ts";
import type { FailoverClient, PromoteHook, PromoteTerms } from "./state.ts";

/** Half of an automatic failover's timeout: a call that was lost is repeated within the same failover. */
const REPEAT_MS = 5_000;
/** Short, because no call can write until the database reports itself the primary. */
const POLL_MS = 5;

/** The replica to promote, and until when the hook is awaited. */
export interface Promotion extends Omit<PromoteTerms, "signal"> {
  readonly to: string;
  readonly deadlineAt: number;
}

/** Promotes the replica. A hook called a moment ago is not called again. Rejects with a `Failure`, or the hook's error. */
export async function promote(
  client: FailoverClient,
  sessions: ServerSessions,
  promotion: Promotion,
): Promise<void> {
  const { failoverMemory, settings, runtime: { clock } } = client;
  const { to, epoch } = promotion;
  const hook = settings.recovery.promote;
  if (hook === undefined) return await sessions.act({ do: "promote", id: to });
  const { lastPromoteCall } = failoverMemory;
  const isAsked = lastPromoteCall?.to === to && lastPromoteCall.epoch === epoch;
  if (isAsked && clock.now() - lastPromoteCall.at < REPEAT_MS) {
    await wait(client, undefined, POLL_MS);
    return;
  }
  try {
    await call(client, hook, promotion);
  } catch (error) {
    // A provider refuses a second call while the first is under way.
    if (!isAsked) throw error;
  }
  failoverMemory.lastPromoteCall = { to, epoch, at: clock.now() };
}

/** Calls the hook, and awaits it only for the time that is left: it is the user's code. */
async function call(
  client: FailoverClient,
  hook: PromoteHook,
  { to, from, epoch, deadlineAt }: Promotion,
): Promise<void> {
  const { clock } = client.runtime;
  const limitMs = Math.max(1, deadlineAt - clock.now());
  const controller = new AbortController();
  try {
    const work = hook(to, { from, epoch, signal: controller.signal });
    await withTimeout(work, { clock, limitMs, cancels: client.cancels }, () => {
      return new Error("The promote hook did not end in time");
    });
  } finally {
    controller.abort();
  }
}
