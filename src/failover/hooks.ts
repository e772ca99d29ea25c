/**
 * Calls of the hooks `recovery.promote` and `recovery.demote`. The first calls a provider's interface, which takes
 * seconds, so it is not called again at once.
 *
 * The hook resolves when the provider has accepted the request. It may be called again, also by another process:
 * after an error (three tries at most), or after 5 s without effect. Without the hook, the connectors for Neon and
 * PlanetScale promote nothing.
 *
 * @module
 */

import { type Bound, boundOf, wait, withTimeout } from "../async/wait.ts";
import type { FailoverClient, PromoteHook, PromoteTerms } from "./state.ts";
import { POLL_MS } from "./run-failover.ts";

/** Half of an automatic failover's timeout: a call that was lost is repeated within the same failover. */
const REPEAT_MS = 5_000;

/** The replica to promote, and until when the hook is awaited. */
export interface Promotion extends Omit<PromoteTerms, "signal"> {
  readonly to: string;
  readonly deadlineAt: number;
}

/** Calls the promote hook, unless it was called a moment ago. Rejects with its error. */
export async function callPromoteHook(
  client: FailoverClient,
  hook: PromoteHook,
  { to, from, epoch, deadlineAt }: Promotion,
): Promise<void> {
  const { failoverMemory, runtime: { clock } } = client;
  const { lastPromoteCall } = failoverMemory;
  const isAsked = lastPromoteCall?.to === to && lastPromoteCall.epoch === epoch;
  if (isAsked && clock.now() - lastPromoteCall.at < REPEAT_MS) {
    await wait(client, undefined, POLL_MS);
    return;
  }
  try {
    const controller = await callHook(
      boundOf(client, Math.max(1, deadlineAt - clock.now())),
      () => new Error("The promote hook did not end in time"),
      (signal) => hook(to, { from, epoch, signal }),
    );
    controller.abort();
  } catch (error) {
    // A provider refuses a second call while the first is under way.
    if (!isAsked) throw error;
  }
  failoverMemory.lastPromoteCall = { to, epoch, at: clock.now() };
}

/** Awaits a hook only within the bound: it is the user's code. Its signal fires if it fails or is late. */
export async function callHook(
  bound: Bound,
  late: () => Error,
  hook: (signal: AbortSignal) => Promise<void> | undefined,
): Promise<AbortController> {
  const controller = new AbortController();
  try {
    await withTimeout(Promise.resolve(hook(controller.signal)), bound, late);
    return controller;
  } catch (error) {
    controller.abort();
    throw error;
  }
}
