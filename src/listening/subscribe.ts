/**
 * One call of `db.listen()`, after its arguments were checked.
 *
 * @module
 */

import { wait, type Waiting } from "../async/wait.ts";
import { AbortedError, DeadlineError } from "../errors.ts";
import type { ListeningScope } from "./state.ts";
import { Subscriber } from "./subscriber.ts";
import { Subscriptions } from "./subscriptions.ts";
import type { ListenOptions, NotificationListener, Subscription } from "./types.ts";

/** Resolves when the primary listens. If it rejects, nothing of the subscription is left. */
export async function subscribe(
  scope: ListeningScope,
  channel: string,
  listener: NotificationListener,
  options: ListenOptions,
): Promise<Subscription> {
  const { signal, timeoutMs = scope.client.settings.execution.timeout.queryMs } = options;
  const aborted = (): AbortedError =>
    new AbortedError("The signal fired before the database listened", { cause: signal?.reason });
  if (signal?.aborted === true) throw aborted();
  scope.subscriptions ??= new Subscriptions(scope);
  const { subscriptions } = scope;
  const subscriber = new Subscriber(channel, listener, options, scope.runtime.warn);
  const abort = (): void => void subscriptions.remove(subscriber, aborted());
  signal?.addEventListener("abort", abort);
  subscriber.onEnd = () => signal?.removeEventListener("abort", abort);
  subscriptions.add(subscriber);
  // The subscriber may move to another set, so the end of this one must not end the wait.
  const place: Waiting = { runtime: scope.runtime, cancels: new Set(), over: false };
  await wait(place, undefined, timeoutMs, subscriber.started);
  if (subscriber.state === "starting") {
    const { lastError: cause } = scope.subscriptions ?? subscriptions;
    const message = `The database did not listen within ${timeoutMs} ms (timeoutMs)` +
      (cause ? `. ${cause.message}` : "");
    void subscriptions.remove(subscriber, new DeadlineError(message, timeoutMs, { cause }));
  }
  const error = await subscriber.started;
  if (error) throw error;
  const unlisten = (): Promise<void> => subscriptions.remove(subscriber);
  return { channel, unlisten, [Symbol.asyncDispose]: unlisten };
}
