/**
 * The WebSocket session of one connection: an idle one from the pool, or else a new one.
 *
 * An idle session may have died unnoticed. Its first request is therefore one that can be repeated on a new session.
 *
 * @module
 */

import type { Answer } from "../../../src/model/result.ts";
import type { ConnectOptions, IdleSession, SessionSource } from "../../../src/ports/connector.ts";
import { controlOf, transactionCommand } from "../../../src/statement/transaction-control.ts";
import {
  ConnectDeadline,
  withinDeadline,
} from "../../shared/postgres/connecting/connect-deadline.ts";
import type { Cancels } from "../../shared/postgres/protocol/cancel-request.ts";
import { connectionFailure } from "../../shared/postgres/protocol/failure.ts";
import { sendCancel } from "./cancel.ts";
import type { NeonTarget } from "./options.ts";
import { openWebSocketSession, webSocketOf } from "./websocket-login.ts";
import { type ServerFacts, type SessionUser, WebSocketSession } from "./websocket-session.ts";

/** The dependencies of a {@link SessionHolder}. */
export interface HolderParts {
  readonly target: NeonTarget;
  /** The options given to `connect`. Their `timeoutMs` also limits the time to open the WebSocket. */
  readonly options: ConnectOptions;
  readonly cancels: Cancels;
  readonly facts: ServerFacts;
}

/** Holds at most one session. That has no `user` until it is known to be alive. */
export class SessionHolder {
  session: WebSocketSession | undefined;
  readonly #parts: HolderParts;
  readonly #user: SessionUser;
  readonly #source: SessionSource | undefined;

  constructor(parts: HolderParts, user: SessionUser, source: SessionSource | undefined) {
    this.#parts = parts;
    this.#user = user;
    // In Vercel's edge runtime a WebSocket cannot outlive its request (README of `@neondatabase/serverless`).
    this.#source = "EdgeRuntime" in globalThis ? undefined : source;
  }

  /**
   * Gets a live session for a first statement, and resolves to its answers if it needs no further request. An empty
   * text only asks for a session. Rejects with a `Failure` in phase `connecting`.
   */
  async prepare(
    text: string | undefined,
    password: string,
    signal: AbortSignal,
  ): Promise<Answer[] | undefined> {
    const idle = this.session ??= this.#takeIdle(password);
    if (idle === undefined) await this.#open(password, signal);
    if (text === "") return [];
    if (idle === undefined) return undefined;
    const isBegin = text !== undefined && transactionCommand(text, "postgres") === "begin" &&
      controlOf(text, "postgres").loneBegin !== undefined;
    const limits = { timeoutMs: this.#source?.validateTimeoutMs ?? 0, signal };
    try {
      const answers = await withinDeadline(limits, idle.resume(isBegin ? text : ""));
      idle.user = this.#user;
      return isBegin ? answers : undefined;
    } catch {
      idle.destroy();
      // The other idle sessions are older.
      if (!signal.aborted) this.#source?.clear();
    }
    await this.#open(password, signal);
    return undefined;
  }

  /** Gives the session up, if another connection can use it. */
  detach(): IdleSession | undefined {
    const { session } = this;
    if (this.#source === undefined || session?.usable !== true) return undefined;
    if (session.user !== undefined && !session.reset()) return undefined;
    this.session = session.user = undefined;
    return session;
  }

  /** Closes the session at once, and cancels its statement if one `isRunning`. */
  destroy(isRunning: boolean): void {
    const { target, cancels, options } = this.#parts;
    const key = isRunning ? this.session?.key : undefined;
    const destroy = (): void => this.session?.destroy();
    const isCancelling = key !== undefined && cancels.begin(
      // `webSocketOf` cannot throw here, since a session exists. The session is closed only after the cancel request,
      // because a pooler forgets the cancel key when the session ends.
      () =>
        sendCancel(webSocketOf(target), target.webSocketUrl, key, options.slots).finally(destroy),
      options.waitUntil,
    );
    if (!isCancelling) destroy();
  }

  /** A caller with another password has to log in. */
  #takeIdle(password: string): WebSocketSession | undefined {
    return this.#source?.take((one): one is WebSocketSession =>
      one instanceof WebSocketSession && one.hasPassword(password)
    );
  }

  async #open(password: string, signal: AbortSignal): Promise<void> {
    const { target, facts, options: { timeoutMs, slots } } = this.#parts;
    const deadline = new ConnectDeadline({ timeoutMs, signal, slots });
    const mayStay = this.#source !== undefined;
    this.session = await openWebSocketSession({ target, facts, password, deadline, mayStay })
      .finally(() => deadline.stop());
    this.session.user = this.#user;
    if (!signal.aborted) return;
    this.session.destroy();
    throw connectionFailure("ABORT_ERR", "connecting");
  }
}
