/** The connector over each version of postgres.js. */

import postgres3 from "postgres";
import postgres4 from "postgres-4";
import { connectorOver } from "../../../../adapters/connectors/postgres-js/connector.ts";
import type { PostgresJsOptions } from "../../../../adapters/connectors/postgres-js/mod.ts";
import type { Connector } from "../../../../mod.ts";

/** One version. */
export interface Version {
  readonly version: number;
  readonly driver: typeof postgres3;
  readonly postgresJs: (url: string, options?: PostgresJsOptions) => Connector;
}

export const VERSIONS: readonly Version[] = [postgres3, postgres4 as unknown as typeof postgres3]
  .map((driver, i) => ({
    version: 3 + i,
    driver,
    postgresJs: (url, options = {}) => connectorOver({ driver, url, options }),
  }));
