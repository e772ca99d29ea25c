/**
 * What a statement and a batch have in common: they run when they are first awaited, and can be cancelled.
 *
 * @module
 */

import type { SqlFragment } from "../../../../../mod.ts";
import { type Handle, lazyStatement } from "../../../../../src/lazy-sql.ts";
import { readSql, type Sql } from "../../../../../src/options/statement.ts";
import { render } from "../../../../../src/statement/tag/fragment.ts";
import type { Rendered, Running } from "./execution.ts";
import type { Place } from "../place.ts";

/** For whom it runs. */
export interface Call {
  /** On the application's client: where the rules for tenants have placed it. */
  readonly caller: Handle | undefined;
  /** Makes its own text. */
  readonly read: () => Rendered;
  readonly isCancelled: boolean;
}

export abstract class Pending {
  readonly #place: Place;
  readonly #fragment: SqlFragment;
  #running: Running | undefined;
  readonly #lazy: Promise<unknown> | undefined;
  #result: Promise<unknown> | undefined;
  #isCancelled = false;
  #signal: AbortSignal | undefined;

  constructor(place: Place, text: SqlFragment) {
    this.#place = place;
    const lazy = place.handle &&
      lazyStatement(
        text,
        place.handle,
        (caller, statement, params) => this.#run(() => readFor(caller, statement, params), caller),
      );
    this.#lazy = lazy;
    this.#fragment = lazy ?? text;
  }

  // Getters, because `console.log` would show a field, and the place has the password.
  protected get place(): Place {
    return this.#place;
  }

  /** Its text in another statement. */
  protected get fragment(): SqlFragment {
    return this.#fragment;
  }

  protected get running(): Running | undefined {
    return this.#running;
  }

  protected abstract begin(call: Call): Running;

  // oxlint-disable-next-line unicorn/no-thenable -- awaiting it is what runs it
  then(
    onRows?: ((rows: unknown) => unknown) | null,
    onError?: ((error: unknown) => unknown) | null,
  ): Promise<unknown> {
    if (!this.#lazy) return this.#start().then(onRows, onError);
    // The promise that `execute()` has left is another one than this caller's.
    this.#result?.catch(() => {});
    return this.#lazy.then(onRows, onError);
  }

  catch(onError?: (error: unknown) => unknown): Promise<unknown> {
    return this.then(undefined, onError);
  }

  finally(onSettled?: () => void): Promise<unknown> {
    return this.then().finally(onSettled);
  }

  /** A failure is an unhandled rejection only if nobody has asked for the result by then. */
  execute(): this {
    const result = this.#start();
    if (this.#place.onError) result.catch(() => {});
    return this;
  }

  cancel(): Promise<void> {
    this.#place.connections.requireOwnDriver("cancel()");
    this.#isCancelled = true;
    this.#result?.catch(() => {});
    return this.#running?.cancel() ?? Promise.resolve();
  }

  /** A later signal replaces an earlier one. */
  signal(signal: AbortSignal | undefined): this {
    if (!signal) return this;
    this.#place.connections.requireOwnDriver("signal()");
    this.#signal = signal;
    if (this.#running) this.#listen(this.#running, signal);
    return this;
  }

  #start(): Promise<unknown> {
    return this.#result ??= this.#lazy?.then() ??
      this.#run(() => render(this.#fragment, "postgres"));
  }

  #run(read: Call["read"], caller?: Handle): Promise<unknown> {
    return this.cancellable((isCancelled) => this.begin({ read, caller, isCancelled })).result;
  }

  /** `cancel()` and the signal act on what `start` returns. */
  protected cancellable<R extends Running>(start: (isCancelled: boolean) => R): R {
    const signal = this.#signal;
    const running = this.#running = start(this.#isCancelled || signal?.aborted === true);
    if (signal) this.#listen(running, signal);
    return running;
  }

  #listen(running: Running, signal: AbortSignal): void {
    running.onEnd?.();
    const abort = (): void => void running.cancel();
    if (signal.aborted) return abort();
    if (running.hasEnded) return;
    signal.addEventListener("abort", abort, { once: true });
    running.onEnd = () => signal.removeEventListener("abort", abort);
  }
}

/** The text and the values of a statement. With a caller, what is nested in it has to be for that tenant. */
export function readFor(
  caller: Handle | undefined,
  statement: Sql,
  params?: readonly unknown[],
): Rendered {
  if (!caller) return render(statement as SqlFragment, "postgres");
  const session = "~current" in caller ? caller["~current"]() : caller;
  return readSql(session["~statementOwner"], statement, params);
}
