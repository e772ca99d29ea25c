/**
 * An application over `@neondatabase/serverless`.
 *
 * @module
 */

import { type FullQueryResults, neon, neonConfig, Pool } from "@neondatabase/serverless";
import type pg from "pg";
import type { Double } from "../../../adapters/connectors/neon/double.ts";
import type { Characteristics, Program, Surface } from "../program.ts";
import type { Bound } from "./bind.ts";
import { answersOf, PoolSubject } from "./pool-subject.ts";
import type { Answer } from "./subject.ts";

export type NeonAddress = ReturnType<Double["options"]>;

/**
 * Beside `holdfast/pg` it is the driver's `Pool`. Beside holdfast's own methods, statements and batches use the driver's
 * HTTP function, unless they need a session.
 */
export class NeonSubject extends PoolSubject {
  readonly #http: ReturnType<typeof neon<false, true>> | undefined;

  constructor({ url, sqlUrl, webSocketUrl }: NeonAddress, surface: Surface, program: Program) {
    super({ program, resets: surface === "methods", makePool: (options) => poolOf(url, options) });
    // The driver has these settings only for the whole process.
    neonConfig.fetchEndpoint = sqlUrl;
    neonConfig.wsProxy = () => webSocketUrl.replace("ws://", "");
    neonConfig.useSecureWebSocket = false;
    neonConfig.pipelineConnect = false;
    // The HTTP function has no `query_timeout`.
    const usesHttp = surface === "methods" && program.limit !== "query_timeout";
    this.#http = usesHttp ? neon(url, { fullResults: true }) : undefined;
  }

  override async query(bound: Bound): Promise<Answer[]> {
    if (this.#http === undefined || this.#needsSession(bound)) return await super.query(bound);
    return fromHttp([await this.#http.query(bound.text, bound.values)]);
  }

  override async batch(statements: readonly Bound[], options: Characteristics): Promise<Answer[]> {
    const http = this.#http;
    if (http === undefined || statements.some((one) => this.#needsSession(one))) {
      return await super.batch(statements, options);
    }
    return fromHttp(
      await http.transaction(statements.map(({ text, values }) => http.query(text, values)), {
        ...options.isolation && { isolationLevel: "Serializable" },
        ...options.readOnly && { readOnly: true },
      }),
    );
  }

  #needsSession({ text }: Bound): boolean {
    return this.hasTenant || text.includes(";");
  }
}

function fromHttp(results: FullQueryResults<false>[]): Answer[] {
  return answersOf(results as unknown as pg.QueryResult[]);
}

function poolOf(connectionString: string, options: object): pg.Pool {
  const pool = new Pool({ ...options, connectionString }) as unknown as pg.Pool;
  // The driver contains a version of `pg` without `getTransactionStatus()`.
  return pool.on("connect", (client) => {
    let status = "I";
    client.connection.prependListener("readyForQuery", (message) => status = message.status);
    Object.assign(client, { getTransactionStatus: () => status });
  });
}
