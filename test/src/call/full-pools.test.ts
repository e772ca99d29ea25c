/** What a new client says and logs when a pool is full that is not its own. */

import { expect, test } from "vitest";
import { rows, scripted } from "../../../adapters/connectors/scripted/mod.ts";
import { createHoldfastOn } from "../../../src/entries/create-holdfast.ts";
import { Failure, type FailureFacts } from "../../../src/model/failure.ts";
import type { Dialect } from "../../../src/model/statement.ts";
import { caught } from "../../support/stage/mod.ts";
import { virtualRuntime } from "../../support/virtual.ts";

const INSERT = "insert into t values (1)";

function refusal(code: string, message: string, facts?: Partial<FailureFacts>): Failure {
  const usual = { origin: "server", phase: "answering", connection: "broken" } as const;
  return new Failure({ ...usual, code, message, ...facts });
}

const AT_LOGIN = { phase: "connecting" } as const;
const OF_CLIENT = { origin: "client", phase: "connecting" } as const;
const BUSY_POOLER = refusal("08P01", "query_wait_timeout");

/** The endpoint refuses each login, or each statement, with `failure`. */
function refusing(failure: Failure, dialect: Dialect = "postgres") {
  const warnings: string[] = [];
  const runtime = { ...virtualRuntime(7), warn: (line: string) => void warnings.push(line) };
  const { clock } = runtime;
  const connector = scripted({ role: "primary", dialect, clock, latencyMs: 1 });
  if (failure.phase === "connecting") {
    Object.assign(connector, { condition: "refusingLogins", loginRefusal: failure });
  } else connector.answer = () => failure;
  // Without background checks, the statement's refusal is all that the client knows.
  const db = createHoldfastOn({ ...runtime, background: false }, {
    endpoints: [{ id: "db", role: "primary", connector }],
    alerts: false,
  });
  const write = () => clock.runUntil(caught(db.query(INSERT, [], { timeoutMs: 2_000 })));
  return { connector, warnings, write, db, clock };
}

test.each<[string, Failure, string, Dialect?]>([
  [
    "Hyperdrive",
    refusal("58000", "Timed out while waiting for an open slot in the pool."),
    "raise its origin connection limit",
  ],
  ["PgBouncer's sessions", BUSY_POOLER, "enlarge the pooler's pool"],
  [
    "PgBouncer's clients",
    refusal("08P01", "no more connections allowed (max_client_conn)", AT_LOGIN),
    "raise the pooler's limit of clients",
  ],
  ["PostgreSQL", refusal("53300", "sorry, too many clients already", AT_LOGIN), "use a pooler"],
  [
    "PlanetScale's transactions",
    refusal("RESOURCE_EXHAUSTED", "vttablet: desc = transaction pool connection limit exceeded"),
    "Keep transactions short",
    "mysql",
  ],
  [
    "PlanetScale's other pools",
    refusal("RESOURCE_EXHAUSTED", "vttablet: desc = resource pool timed out"),
    "resource pool timed out",
    "mysql",
  ],
  [
    "a pool object",
    refusal("ACQUIRE_TIMEOUT", "No connection of the pool came free", OF_CLIENT),
    "more shards",
  ],
  [
    "the process's files",
    refusal("EMFILE", "connect EMFILE", { ...AT_LOGIN, origin: "network" }),
    "EMFILE",
  ],
])("%s: the advice fits, and the server is not said to be down", async (...given) => {
  const [, failure, advice, dialect] = given;
  const { write, warnings } = refusing(failure, dialect);
  const error = await write();
  expect(error).toMatchObject({ executed: "no", message: expect.stringContaining(advice) });
  expect(error.message).not.toContain("Allow more connections");
  expect(warnings).toEqual([]);
});

test("refusals that open the circuit are logged as overload, until the server is back", async () => {
  const { write, warnings, connector, db, clock } = refusing(BUSY_POOLER);
  await write();
  await write();
  expect(warnings).toEqual(['holdfast: endpoint "db" is overloaded: it refuses calls (08P01)']);
  connector.answer = () => rows({ ok: true });
  await clock.advance(60_000);
  for (let n = 0; n < 3; n++) await clock.runUntil(db.query(INSERT));
  expect(warnings.slice(1)).toEqual(['holdfast: endpoint "db" is back']);
});

test("a server that refuses connections is still said to be down", async () => {
  const refused = refusal("ECONNREFUSED", "connect", { ...AT_LOGIN, origin: "network" });
  const { write, warnings } = refusing(refused);
  await write();
  expect(warnings).toEqual([expect.stringContaining("is down")]);
});

test("the client's own full pool advises pool.max", async () => {
  const runtime = virtualRuntime(7), { clock } = runtime;
  const db = createHoldfastOn(runtime, {
    endpoints: [{ id: "db", role: "primary", connector: scripted({ clock, latencyMs: 1 }) }],
    pool: { max: 1, maxQueue: 0 },
  });
  await clock.runUntil(db.reserve());
  expect((await clock.runUntil(caught(db.query(INSERT)))).message)
    .toContain("Allow more connections (pool.max)");
});
