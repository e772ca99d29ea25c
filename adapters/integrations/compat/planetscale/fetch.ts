/**
 * holdfast as the driver's `fetch`, for a library that makes its own client from the driver's package. A `fetch` does not
 * learn which connection calls it, so what it knows of a session travels in the state that the driver sends back.
 *
 * @module
 */

import { withText } from "../../../connectors/planetscale/exchange.ts";
import { recentEntry } from "../../../shared/query-builders/config-key.ts";
import { type Config, CONFIG_OF_FETCH, driverFetch, MAX_REQUESTS, sessionFor } from "./clients.ts";
import { transactionLost } from "./errors.ts";
import { DriverSession, type SessionState } from "./session.ts";

/** Stands for Vitess's state, in a session that has more than that. */
interface WrappedState {
  readonly holdfast: SessionState;
  readonly transaction?: string | undefined;
}

/**
 * Returns a `fetch` with holdfast's retries and waits, for the option `fetch` of the driver itself:
 * `new PlanetScaleDialect({ url, fetch: createFetch() })`. Give your own `fetch` to this function.
 */
export function createFetch(
  config: Pick<Config, "fetch" | "buffer"> = {},
): NonNullable<Config["fetch"]> {
  // The driver takes no state from a failed request, so an entry stays until a later one succeeds.
  const transactions = new Map<string, DriverSession>();
  let lastId = 0;
  const fetch = driverFetch(async (request, { query, session: sent = null }) => {
    const { holdfast = { vitess: sent }, transaction } = Object(sent) as Partial<WrappedState>;
    const session = transaction === undefined
      ? new DriverSession(holdfast)
      : transactions.get(transaction);
    if (!session) throw transactionLost(undefined);
    const response = await session.send(sessionFor({ db: undefined, config }, request), { query })
      .catch(async (error: unknown) => {
        if (transaction === undefined) await session.end();
        throw error;
      });
    const { state, isInTransaction } = session;
    const id = isInTransaction ? transaction ?? String(++lastId) : undefined;
    if (id !== undefined) recentEntry(transactions, id, () => session, MAX_REQUESTS);
    else if (transaction !== undefined) transactions.delete(transaction);
    else if (!state.hasSettings) return response;
    const wrapped: WrappedState = { holdfast: state, transaction: id };
    const body = JSON.parse(await response.text()) as object;
    return withText(response, JSON.stringify({ ...body, session: wrapped }));
  });
  CONFIG_OF_FETCH.set(fetch, config);
  return fetch;
}
