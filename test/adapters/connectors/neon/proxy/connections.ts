/** The proxy's connections to a compute (neondatabase/neon, `proxy/src/serverless/{backend,conn_pool_lib}.rs`). */

import { Client, DatabaseError } from "pg";
import { type Answered, ANSWERS, refused, says } from "./answers.ts";
import { type Login, ProxyError } from "./request.ts";

/** Logs in, or rejects with the proxy's answer. */
export async function logIn(port: number, login: Login): Promise<Client> {
  const client = new Client({ ...login, host: "127.0.0.1", port });
  client.on("error", () => {});
  try {
    await client.connect();
    return client;
  } catch (error) {
    await client.end().catch(() => {});
    throw new ProxyError(refusalOf(error, login));
  }
}

function refusalOf(error: unknown, { user }: Login): Answered {
  if (!(error instanceof DatabaseError)) return ANSWERS.noCompute;
  // The proxy checks the password itself, so there is no SQLSTATE (`authenticate_with_password`).
  if (error.code === "28P01") return says(400, `password authentication failed for user '${user}'`);
  // Only an unknown database is the user's fault (`HttpConnError::get_error_kind`).
  return databaseError(error.code === "3D000" ? 400 : 500, error);
}

export function databaseError(status: number, error: DatabaseError): Answered {
  return refused(status, Object.assign({}, error, { message: error.message }));
}

/** The connections that are kept between requests. */
export class IdleConnections {
  readonly #logins = new Map<Client, string>();
  #isClosed = false;

  take(login: Login): Client | undefined {
    const [client] = [...this.#logins].findLast(([, key]) => key === JSON.stringify(login)) ?? [];
    if (client !== undefined) this.#logins.delete(client);
    return client?.removeAllListeners("end");
  }

  /** Clears the session, as `reset_session_background` in `libs/proxy/tokio-postgres2/src/client.rs` does. */
  async put(login: Login, client: Client): Promise<void> {
    await client.query("rollback");
    await client.query("discard all");
    if (this.#isClosed) return await client.end();
    this.#logins.set(client.once("end", () => this.#logins.delete(client)), JSON.stringify(login));
  }

  close(): void {
    this.#isClosed = true;
    for (const client of this.#logins.keys()) void client.end();
  }
}
