/** Queries of tokens that read share pipelines, each in a read-only transaction of its own. */

import * as fc from "fast-check";
import { beforeAll, describe, expect, test } from "vitest";
import { ResponseLimit } from "../../../../adapters/apps/http/results/response-limit.ts";
import { queryReadOnly } from "../../../../src/read-only-query.ts";
import { whyNoCluster } from "../../../support/cluster/mod.ts";
import { type Client, Server } from "./stage.ts";

const TEXT =
  "select act($1, $2) as id, repeat('x', $3::int) as text from generate_series(1, $4::int)";
const ACT =
  `create or replace function act(id int, what text) returns int language plpgsql as $$ begin
    if what like 'lock%' then perform pg_advisory_lock(100 + id); end if;
    if what like '%fail' then raise exception 'as asked'; end if;
    if what = 'write' then insert into written values (id); end if;
    return id;
  end $$`;
const LIMITS = { maxRows: 10, maxResultBytes: 1_000 };

const EXPECTED = {
  "plain read": (id: number) => ({ rows: [{ id }], attempts: 1 }),
  "pass": (id: number) => ({ rows: [{ id }], attempts: 1 }),
  "lock": (id: number) => ({ rows: [{ id }], attempts: 1 }),
  "fail": () => ({ sqlState: "P0001", executed: "no" }),
  "lock and fail": () => ({ sqlState: "P0001", executed: "no" }),
  "write": () => ({ kind: "readOnly", executed: "no" }),
  "too many rows": () => ({ exceeds: "rows" }),
  "too many bytes": () => ({ exceeds: "bytes" }),
};
type Action = keyof typeof EXPECTED;

function ask({ db }: Client, action: Action, id: number): Promise<unknown> {
  const params = action === "too many bytes"
    ? [id, action, 1_000_000, 8]
    : [id, action, 1, action === "too many rows" ? 11 : 1];
  const limit = new ResponseLimit(LIMITS, { isReadOnly: true, ifCancelled: () => "yes" });
  const result = action === "plain read"
    ? db.query(TEXT, params)
    : queryReadOnly(db.session(), { text: TEXT, params }, { readOnly: true }, { raw: false, limit })
      .then((one): unknown => one && JSON.parse(limit.body(one).text));
  return result.catch((error: Error) => {
    const exceeds = /more (rows|bytes) than the limit/.exec(error.message)?.[1];
    return exceeds === undefined ? error : { exceeds };
  });
}

describe.skipIf(whyNoCluster() !== undefined)("read-only queries in a pipeline", () => {
  const server = new Server();
  beforeAll(() => server.admin.query(ACT));

  async function play(actions: readonly Action[], before = ""): Promise<unknown[]> {
    await using client = await server.client({ max: 1 });
    await client.warm(TEXT, [0, "pass", 1, 1]);
    await server.admin.query(before);
    client.occupy();
    const outcomes = await client.settle(
      Promise.all(actions.map((action, i) => ask(client, action, i + 1))),
    );
    expect(client.pool.pipelined).toBeGreaterThan(0);
    const { rows } = await client.settle(client.db.query(
      `select current_setting('transaction_read_only') as "readOnly", (select count(*)::int from written where id > 0) as written,
        (select count(*)::int from pg_locks where locktype = 'advisory' and pid = pg_backend_pid()) as locks`,
    ));
    expect(rows).toEqual([{ readOnly: "off", written: 0, locks: 0 }]);
    const failed = outcomes.filter((outcome) => outcome instanceof Error).length;
    expect(client.db.stats().endpoints[0]).toMatchObject({ failed, inFlight: 0 });
    return outcomes;
  }

  test("each gets its own outcome, and leaves no write, lock or transaction", async () => {
    const action = fc.constantFrom(...Object.keys(EXPECTED) as Action[]);
    await fc.assert(
      fc.property(fc.array(action, { minLength: 1, maxLength: 6 }), async (drawn) => {
        const actions: Action[] = ["plain read", ...drawn];
        expect(await play(actions)).toMatchObject(actions.map((one, i) => EXPECTED[one](i + 1)));
      }),
      {
        numRuns: 30,
        examples: [[["lock and fail", "write", "pass", "plain read"]], [[
          "too many bytes",
          "pass",
          "pass",
        ]]],
      },
    );
  });

  test("no query fails when a result type changes", async () => {
    const widened = ACT.replace("returns int", "returns numeric");
    expect(await play(["pass", "pass", "pass"], `drop function act; ${widened}`))
      .toMatchObject(["1", "2", "3"].map((id) => ({ rows: [{ id }] })));
  });
});
