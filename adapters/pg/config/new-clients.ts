/**
 * With `pg` each client logs in: the server checks its credentials, and applies the present defaults of its role and
 * database (`alter role … set`). Here a new client may use older connections, so `connect()` first retires them if the
 * defaults have changed. A client outside a pool also logs in. A pool goes on with its connections while logins fail.
 *
 * @module
 */

import { wait } from "../../../src/async/wait.ts";
import type { ClientState, EndpointState } from "../../../src/client/client-state.ts";
import { askOverAny } from "../../../src/health/probes/ask-over-any-connection.ts";
import { CREDENTIALS_FAILED, type Failure } from "../../../src/model/failure.ts";
import { classifyFailure } from "../../../src/outcomes/classify-failure.ts";
import { askDefaults, type ServerLogin } from "./server-login.ts";

/** Admits the new `pg` clients of one holdfast client. */
export class NewClients {
  readonly #client: ClientState;
  readonly #logins: readonly ServerLogin[];
  /** The endpoint of each login. */
  readonly #ids: readonly string[];
  /** Counts the clients, new ones included. `undefined` for a pool. */
  readonly #countClients: (() => number) | undefined;
  #last: Promise<unknown> = Promise.resolve();
  /** The check that has not begun yet. One that has may be older than a change that its caller has made. */
  #next: Promise<void> | undefined;

  constructor(client: ClientState, logins: readonly ServerLogin[], countClients?: () => number) {
    this.#client = client;
    this.#logins = logins;
    this.#ids = [...client.endpoints.keys()];
    this.#countClients = countClients;
  }

  /** What `connect()` waits for. Rejects with the error of `pg`. */
  readonly admit = async (resets?: Promise<unknown>): Promise<void> => {
    const { probe, execution: { timeout: { connectionMs } } } = this.#client.settings;
    if (!this.#logins.some((login) => login.hasSucceeded)) {
      const attempts = this.#logins.map((login) =>
        login.attempt(connectionMs).catch((failure: Failure) =>
          Promise.reject(login.toError(failure))
        )
      );
      return void await Promise.any(attempts).catch(() => attempts[0]);
    }
    const checked = this.#next ??= Promise.all([this.#last, resets]).then(() => {
      this.#next = undefined;
      return this.#check(connectionMs);
    });
    this.#last = checked.catch(() => {});
    // A server that does not answer is left to the statements, which may wait or go elsewhere.
    const limitMs = Math.min(probe.timeoutMs, connectionMs / 2);
    if (await wait(this.#client, undefined, limitMs, this.#last) === "done") await checked;
  };

  async #check(timeoutMs: number): Promise<void> {
    const endpoints = [...this.#client.endpoints.values()];
    const alive = endpoints.filter(({ health }) =>
      health.state !== "down" && health.state !== "suspect"
    );
    const endpoint = alive.find(({ member }) => member.role === "primary") ?? alive[0];
    const login = endpoint && this.#logins[this.#ids.indexOf(endpoint.id)];
    if (endpoint === undefined || login === undefined || this.#client.closed) return;
    const clients = this.#countClients?.();
    if (clients !== undefined) makeRoom(endpoint, clients);
    const defaults = clients === undefined
      ? await this.#askIdle(endpoint, login)
      : await login.attempt(timeoutMs).catch((failure: Failure) => {
        if (isRefusal(failure)) throw login.toError(failure);
        return this.#askIdle(endpoint, login);
      });
    if (defaults === undefined) return;
    for (const { id, pool } of endpoints) {
      if (this.#logins[this.#ids.indexOf(id)]?.forgetOtherThan(defaults)) pool.clear("retired");
    }
  }

  /** The present defaults, if a connection is idle. The sessions behind a pooler are older than any client anyway. */
  async #askIdle(endpoint: EndpointState, login: ServerLogin): Promise<string | undefined> {
    const [lease] = endpoint.pool.leases;
    if (!login.reportsDefaults || lease?.isViaPooler !== false) return undefined;
    if (!endpoint.pool.hasIdle) await this.#client.scope.pending.probes.get(endpoint);
    return await askOverAny(this.#client.scope, endpoint, askDefaults, () => false).catch(() =>
      undefined
    );
  }
}

/** Closes the idle connections that `pg` would not have. A pooler in session mode would make the login wait for them. */
function makeRoom({ pool }: EndpointState, clients: number): void {
  while (pool.size >= clients) {
    const lease = pool.lend();
    if (lease === undefined) return;
    pool.left(lease, "idle");
  }
}

function isRefusal(failure: Failure): boolean {
  return failure.code === CREDENTIALS_FAILED ||
    classifyFailure(failure, "postgres").kind === "misconfigured";
}
