/**
 * The settings of a client: its options after they were checked and completed.
 *
 * @module
 */

import type { BudgetOptions } from "../call/rules/retry-budget.ts";
import type { ExactlyOnceSettings } from "../exactly-once/state.ts";
import type { Endpoint } from "../model/endpoint.ts";
import type { QueryLogOptions } from "../observability/query-log.ts";
import type { Connector } from "../ports/connector.ts";
import type { OwnFunctions } from "../statement/statement-cache.ts";

/** A declared endpoint with its connector. */
export interface ConfiguredEndpoint {
  readonly endpoint: Endpoint;
  readonly connector: Connector;
  /** The most connections, if the endpoint has a limit of its own. */
  readonly maxConnections: number | undefined;
}

/** What each capability declares in its `state.ts`, and what belongs to the client as a whole. */
export interface Settings extends OwnFunctions, ExactlyOnceSettings {
  readonly retryBudget: BudgetOptions;
  readonly closeTimeoutMs: number;
  readonly logQueries: QueryLogOptions | undefined;
}
