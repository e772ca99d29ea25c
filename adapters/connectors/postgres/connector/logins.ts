/**
 * Fetches the credentials for each login, and backs off after a wrong password.
 *
 * @module
 */

import type { Login } from "../../../shared/postgres/config/environment.ts";
import type { Target } from "../../../shared/postgres/config/options.ts";
import type { ConnectDeadline } from "../../../shared/postgres/connecting/connect-deadline.ts";
import { isWorkerd } from "../../../shared/runtimes/workerd.ts";
import type { Account } from "../../../shared/postgres/protocol/authentication.ts";
import {
  credentialsFailure,
  serverFailure,
  socketFailure,
} from "../../../shared/postgres/protocol/failure.ts";

/** `invalid_password`. */
const WRONG_PASSWORD = "28P01";
/**
 * The backoff after each wrong password; the last value repeats. Supavisor blocks a client's address after 10 failed
 * logins in 150 s (`circuit_breaker.ex`), and this backoff allows 6.
 */
const WAITS_MS = [0, 10_000, 40_000];

/** The credential queue and password backoff of a connector. Both are kept when `renew()` recreates the connector. */
export class Logins {
  #last: Promise<unknown> = Promise.resolve();
  #refused: { loginKey: string; message: string; times: number; retryAt: number } | undefined;

  /**
   * Fetches the credentials. If `user` and `password` are both functions, connections fetch one at a time (except in
   * Workers). The functions may share state, and concurrent calls could pair a user with another user's password.
   * Rejects with a `Failure` in phase `connecting`.
   */
  async next(target: Target, deadline: ConnectDeadline): Promise<Login> {
    const { user, password, credentials } = target;
    if (credentials === undefined && typeof user !== "function" && typeof password !== "function") {
      return { user, password };
    }
    // A single function needs no queue, and in Workers no request may wait for another.
    const isAlone = typeof user !== "function" || typeof password !== "function" || isWorkerd;
    const pending = isAlone ? fetchLogin(target) : this.#last.then(() => fetchLogin(target));
    const login = deadline.race(pending);
    // A function that hangs blocks the queue only until its connection's deadline.
    if (!isAlone) this.#last = login.catch(() => {});
    try {
      return await login;
    } catch (thrown) {
      throw credentialsFailure(thrown);
    }
  }

  /** Ends the backoff. */
  forgetRefusal(): void {
    this.#refused = undefined;
  }

  /** Calls `logIn`, or rejects with the server's earlier error if the same password was refused recently. */
  async attempt<T>({ user, password }: Account, logIn: () => Promise<T>): Promise<T> {
    const loginKey = `${user}\0${password}`;
    const before = this.#refused?.loginKey === loginKey ? this.#refused : undefined;
    if (before) {
      const seconds = Math.ceil((before.retryAt - performance.now()) / 1000);
      if (seconds > 0) {
        const message =
          `${before.message}. This password is tried again in ${seconds} s (a new one at once)`;
        throw serverFailure({ severity: "FATAL", code: WRONG_PASSWORD, message }, "connecting");
      }
      // Set before the response arrives, so that concurrent connections make only one attempt.
      before.retryAt = retryAt(++before.times);
    }
    try {
      const result = await logIn();
      if (this.#refused?.loginKey === loginKey) this.#refused = undefined;
      return result;
    } catch (error) {
      const { code, message } = socketFailure(error);
      if (code === WRONG_PASSWORD && this.#refused?.loginKey !== loginKey) {
        this.#refused = { loginKey, message, times: 1, retryAt: retryAt(1) };
      } else if (code !== WRONG_PASSWORD && before) {
        // The login failed for another reason, so lift the backoff, which would hide that error.
        before.retryAt = 0;
      }
      throw error;
    }
  }
}

function retryAt(refusals: number): number {
  return performance.now() + (WAITS_MS[Math.min(refusals, WAITS_MS.length) - 1] ?? 0);
}

/** Resolves the user and the password, calling the options that are functions. */
async function fetchLogin({ user, password, credentials }: Target): Promise<Login> {
  if (credentials !== undefined) {
    const both = await credentials();
    return {
      user: nameOf("user" in both ? both.user : both.username),
      password: both.password,
    };
  }
  const name = typeof user === "function" ? nameOf(await user()) : user;
  return { user: name, password: typeof password === "function" ? await password() : password };
}

/** Rejects an empty user name, which would fall back to the operating system's user. */
function nameOf(value: unknown): string {
  if (typeof value === "string" && value !== "") return value;
  throw new TypeError("the function returned no user");
}
