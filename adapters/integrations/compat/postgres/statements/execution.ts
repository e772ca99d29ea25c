/**
 * One run of a statement, from its values to its result or the driver's error, and its cancellation.
 *
 * @module
 */

import { type Readable, Writable } from "node:stream";
import { findHoldfastError } from "../../../../../mod.ts";
import type { Handle } from "../../../../../src/lazy-sql.ts";
import { quietly } from "../../../../../src/model/quietly.ts";
import { StatementWatcher } from "../../../../connectors/postgres/connection/statements/statement-watcher.ts";
import { CANCEL_LIMIT_MS } from "../../../../shared/postgres/protocol/cancel-request.ts";
import { typeHint, unwrapped } from "../../../../shared/postgres/types/typed-value.ts";
import { MAX_TIMEOUT_MS, toMs } from "../../../../shared/query-builders/session.ts";
import { asTimeout, CANCEL_TIMEOUT_MS, cancelled, unanswered } from "./cancellation.ts";
import type { Config } from "../options/config.ts";
import { addAddress, refusal, toPostgresError } from "../errors.ts";
import { StatementValues } from "../values/parameters.ts";
import type { Place } from "../place.ts";
import { DESCRIBING, type Mode, send } from "./send.ts";
import { placeOf } from "../connections.ts";
import { type Trace, traceOf } from "../tracing.ts";
import { Result } from "./results.ts";
import { secondsToMs } from "../options/server.ts";

export interface Rendered {
  readonly text: string;
  readonly params: readonly unknown[];
}

/** A statement or a batch that has been started. */
export interface Running {
  readonly result: Promise<unknown>;
  readonly hasEnded: boolean;
  onEnd: (() => void) | undefined;
  /** Resolves when the server has been asked, or need not be. Never rejects. */
  cancel(): Promise<void>;
}

export interface Task {
  /** Throws if the statement cannot be made of its fragments. */
  readonly read: () => Rendered;
  readonly mode: Mode;
  readonly config: Config;
  /** The frames of the code that made it. An error's own stack ends at an awaited object that is no promise. */
  readonly origin: string | undefined;
  readonly isCancelled: boolean;
}

export class Execution implements Running {
  /** For a COPY it resolves to the stream, which gets any later error. */
  readonly result: Promise<unknown>;
  readonly watcher: StatementWatcher;
  /** The result, once it has come. */
  outcome: unknown;
  hasEnded = false;
  onEnd: (() => void) | undefined;
  readonly #place: Place;
  readonly #task: Task;
  readonly #trace: Trace | undefined;
  #reject: (error: unknown) => void = () => {};
  #statement: Rendered | undefined;
  #parameters: StatementValues | undefined;
  #stream: Readable | Writable | undefined;
  #timer: ReturnType<typeof setTimeout> | undefined;
  #isLate = false;
  #giveUpMs: number | undefined;
  /** Whether it is a cursor that may have begun a transaction, which has to end before its caller goes on. */
  #holdsConnection = false;

  constructor(place: Place, task: Task, caller?: Handle) {
    this.#place = place;
    this.#task = task;
    this.watcher = new StatementWatcher(place.connections);
    this.#trace = traceOf("query", task.config);
    this.result = new Promise((resolve, reject) => {
      this.#reject = reject;
      place.sharing?.running.add(this);
      this.#startTimer();
      try {
        const sent = this.#trace?.start(this.#tracedFields(), () => this.#send(resolve, caller)) ??
          this.#send(resolve, caller);
        sent.then((outcome) => {
          this.#end({ result: this.outcome = outcome });
          resolve(outcome);
        }, (error: unknown) => this.#fail(error));
      } catch (error) {
        this.#fail(error);
      }
    });
  }

  /** A cursor with a function sends further statements by itself. */
  get goesOn(): Promise<unknown> | undefined {
    const { cursor } = this.#task.mode;
    return cursor && !cursor.isPulled ? this.result : undefined;
  }

  cancel(): Promise<void> {
    // Whoever cancels it expects its failure, and may ask for that later.
    if (!this.hasEnded) this.result.catch(() => {});
    return this.#cancel(CANCEL_TIMEOUT_MS);
  }

  async #cancel(defaultMs: number): Promise<void> {
    const { watcher } = this, stream = this.#stream;
    if (this.hasEnded || watcher.isCancelled) return;
    // A server that waits for the data of a COPY ignores a cancel request.
    if (stream && !(stream instanceof Writable && stream.writableEnded)) {
      return void stream.destroy(cancelled());
    }
    const asked = watcher.cancel(
      this.#cancelTimeoutMs ?? defaultMs,
      () => this.#fail(unanswered()),
    );
    // It still waits for a connection or for its turn, and the driver will not send it then.
    if (!watcher.pipeline && !this.#holdsConnection) this.#fail(cancelled());
    await asked;
  }

  get #cancelTimeoutMs(): number | undefined {
    const given = this.#task.config.options.cancel_timeout;
    return (given ?? undefined) === undefined ? undefined : secondsToMs(given) || MAX_TIMEOUT_MS;
  }

  /** `query_timeout` counts from the start. As in postgres.js, it does not apply to a cursor or a COPY. */
  #startTimer(): void {
    const { config: { limit: { timeoutMs } }, mode: { cursor } } = this.#task;
    if (timeoutMs === undefined || cursor && !cursor.isLimited) return;
    this.#giveUpMs = toMs(timeoutMs + (this.#cancelTimeoutMs ?? 0) + 2 * CANCEL_LIMIT_MS);
    this.#timer = setTimeout(() => {
      this.#isLate = !this.watcher.isCancelled;
      // The option is for a silent server, so the usual wait for the cancel would be too long.
      void this.#cancel(CANCEL_LIMIT_MS);
    }, timeoutMs);
  }

  #send(resolve: (stream: unknown) => void, caller: Handle | undefined): Promise<unknown> {
    const place = this.#place, { sharing } = place, { watcher } = this;
    const { mode, config, isCancelled } = this.#task, { debug } = config.options;
    const { text, values } = this.#read();
    if (isCancelled) throw cancelled();
    if (sharing?.stream instanceof Writable && sharing.stream.writable) {
      throw refusal("COPY_IN_PROGRESS", "No statement can run until the stream of a COPY is ended");
    }
    if (typeof debug === "function") debug(0, text, values.map(unwrapped), values.map(typeHint));
    const parameters = this.#parameters as StatementValues; // `#read` has set it
    const onStream = (stream: Readable | Writable): void => {
      clearTimeout(this.#timer);
      if (sharing) sharing.stream = stream;
      resolve(this.#stream = stream);
    };
    if (mode.describes) watcher.describe({ text, params: values });
    return place.run(
      mode.describes ? { text: DESCRIBING, values: [] } : { text, values },
      (on, plan) => {
        if (watcher.isCancelled) return Promise.reject(cancelled());
        if ("notifications" in on) place.connections.forwardNotifications(on);
        this.#holdsConnection = mode.cursor !== undefined && "notifications" in on;
        return send(on, {
          ...mode,
          plan,
          parameters,
          config,
          watcher,
          onStream,
          giveUpMs: this.#giveUpMs,
        });
      },
      caller,
    );
  }

  #read(): { readonly text: string; readonly values: readonly unknown[] } {
    try {
      const { text, params } = this.#statement = this.#task.read();
      const { values } = this.#parameters = new StatementValues(params, this.#task.config);
      return { text: text.toWellFormed(), values };
    } catch (error) {
      this.#place.onRefused?.(error);
      throw error;
    }
  }

  #tracedFields(): Record<string, unknown> {
    const { text = null, params } = quietly(this.#task.read) ?? {};
    const parameters = this.#task.config.options.debug ? params?.map(unwrapped) : undefined;
    return { query: text, parameters, command: null, count: null, queued: performance.now() };
  }

  #end(ending: { readonly result: unknown } | { readonly error: unknown }): void {
    if (this.hasEnded) return;
    this.hasEnded = true;
    clearTimeout(this.#timer);
    this.#place.sharing?.running.delete(this);
    this.onEnd?.();
    if (!this.#trace) return;
    const { pipeline, statement } = this.watcher;
    const { command = null, count = null } = this.outcome instanceof Result ? this.outcome : {};
    const sent = pipeline && { ...placeOf(pipeline), statement: statement?.name ?? "" };
    this.#trace.finish({ ...sent, command, count, complete: performance.now(), ...ending });
  }

  #fail(thrown: unknown): void {
    if (this.hasEnded) return;
    const error = this.#toDriverError(thrown);
    this.#end({ error });
    this.#place.onError?.(error);
    if (this.#stream) this.#stream.destroy(error as Error);
    else this.#reject(error);
  }

  #toDriverError(thrown: unknown): unknown {
    const { config, origin } = this.#task, parameters = this.#parameters;
    const isWithheld = this.watcher.wasWithheld && findHoldfastError(thrown)?.executed === "no";
    const own = isWithheld
      ? cancelled()
      : parameters?.refusalBehind(thrown) ?? toPostgresError(thrown);
    const error = this.#isLate ? asTimeout(own, config.limit.timeoutMs) : own;
    addAddress(error, config.options);
    // The error of a program's own serializer may be frozen, or be thrown again.
    if (error === thrown || !(error instanceof Error) || "query" in error) return error;
    const values = parameters?.values.map(unwrapped), enumerable = Boolean(config.options.debug);
    Reflect.set(error, "stack", error.stack + (origin ?? ""));
    const fields = { query: this.#statement?.text, parameters: values, args: values };
    for (const [name, value] of Object.entries(fields)) {
      Reflect.defineProperty(error, name, { value, enumerable });
    }
    return error;
  }
}
