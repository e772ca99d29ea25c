/**
 * The table at the top of `docs/api.md`: the ways to a client or a session that the guides do not teach.
 *
 * @module
 */

import { table } from "./markdown.ts";

const USUAL = `The usual way to a client is [\`connect\`](#connect), from \`holdfast/postgres\`,
[\`holdfast/neon\`](neon.md) or [\`holdfast/planetscale\`](planetscale.md). A request gets its session from
[\`sessionPerRequest\`](#sessionperrequest), or from [\`sessionMiddleware\`](#sessionmiddleware) after authentication.
Other work uses [\`db.withSession\`](#dbwithsession). These ways are supported too:`;

const WAYS: readonly (readonly [way: string, when: string, usual: string])[] = [
  [
    "[`createHoldfast`](#createholdfast)",
    "an endpoint needs [options of its own](options.md#endpoint), such as an id, a role, a weight or tags",
    "`connect([primary, replica])`",
  ],
  [
    "[`createHoldfast` of `holdfast/core`](#createholdfast-of-holdfastcore)",
    "your bundle must be smaller, and you need only some [capabilities](#chosencapabilities)",
    "`connect(url)`",
  ],
  [
    "[`createHoldfastOn`](#createholdfaston)",
    "you supply the clock or the random numbers, as in a simulation",
    "`connect(url)`",
  ],
  [
    "[`AvailabilitySystemBuilder`](#availabilitysystembuilder)",
    "your code is written for its `executeQuery` and `executeCommand`",
    "`connect([primary, replica])`",
  ],
  [
    "[`onCloudflare`](#oncloudflare)",
    "the options must come from the `env` that a Worker's handler receives",
    "`connect(env.DATABASE_URL)` at module scope",
  ],
  [
    "[`Pool`, `Client` and `withHoldfast` of `holdfast/pg`](use-with.md#tools-that-use-pg)",
    "code or a library is written for `pg`, as Drizzle's `node-postgres` driver and Kysely's `PostgresDialect` are. Errors and timeouts are then those of `pg`",
    "`connect(url)`, and [the adapters for Drizzle and Kysely](use-with.md)",
  ],
  [
    "[`postgresJs`](#postgresjs)",
    "you need a feature of postgres.js, such as `socket`",
    "`connect(url)`",
  ],
  [
    "[`remote`](#remote)",
    "the runtime has no TCP, and the database has no HTTP API",
    "`connect(url)`",
  ],
  [
    "[`holdfastMiddleware`](#holdfastmiddleware)",
    "you want Hono's `c.var.db`, or one timeout for all calls of a request",
    "`sessionPerRequest` or `sessionMiddleware`",
  ],
  [
    "[`db.session()`](#dbsession)",
    "you pass the session around yourself, as in a runtime without `AsyncLocalStorage`",
    "`db.withSession`",
  ],
];

/** The section's heading, text and table. */
export function otherWays(): string[] {
  return [
    "## Other ways to a client or a session",
    USUAL,
    table(["Other way", "Use it when", "The usual way"], WAYS),
  ];
}
