/** What the tests take from local servers and poolers to be true of a hosted PostgreSQL. */

import { check, same } from "../../../adapters/contract/check.ts";
import { LIMIT, uniqueName, withConnection } from "../../../adapters/contract/connector/stage.ts";
import { until } from "../../../support/cluster/wait.ts";
import { type Assumptions, type Check, NotTried } from "./assumption.ts";

const POLLING = { everyMs: 100, timeoutMs: 10_000 };

/** Abandons a statement that follows `before`, and watches from another connection that it ends. */
export function cancels(name: string, before: readonly string[]): Check {
  const one = withConnection(name, async ({ ground, run, words }) => {
    const mark = uniqueName(ground);
    const isRunning = async (): Promise<boolean> => {
      const text =
        "select 1 from pg_stat_activity where wait_event = 'PgSleep' and position($1 in query) > 0";
      return (await run(text, [mark])).rows.length > 0;
    };
    const sleeper = await ground.connector.connect(LIMIT);
    for (const text of before) await sleeper.run(text, [], { prepare: false });
    void sleeper.run(`${words.endless} as ${mark}`, [], { prepare: false }).catch(() => {});
    await until(isRunning, { ...POLLING, what: "the statement to start" });
    sleeper.destroy();
    await until(async () => !await isRunning(), { ...POLLING, what: "the statement to end" });
  });
  return { ...one, terminates: "busy session" };
}

/** These hold for every connector to PostgreSQL. */
export const OF_THE_SERVER: readonly Check[] = [
  withConnection(
    "a transaction keeps one session, and its local settings end with it",
    async (stage) => {
      const { ground, run } = stage;
      const name = `holdfast.${uniqueName(ground)}`;
      const read = "select pg_backend_pid() as pid, current_setting($1, true) as value";
      await run("begin");
      const set = await run(
        "select pg_backend_pid() as pid, set_config($1, 'set', true) as value",
        [name],
      );
      same((await run(read, [name])).rows, set.rows, "what the next statement sees");
      await run("commit");
      check((await run(read, [name])).rows[0]?.["value"] !== "set", "the setting has ended");
    },
  ),
  withConnection(
    "the role can read the WAL position, which bookmarks need",
    async ({ connection, run }) => {
      const { rows } = await run("select 1 from pg_proc where proname = 'aurora_version'");
      if (rows.length > 0) throw new NotTried("it is not assumed of Aurora");
      check(await connection.place?.() !== undefined, "there is a position");
    },
  ),
];

export const POSTGRES_ASSUMPTIONS: Assumptions = {
  checks: [...OF_THE_SERVER, cancels("a cancel request ends a statement", [])],
  untried: [
    ["failovers, and addresses that follow them", "they need the server's rights"],
    ["a replica that stops, freezes or dies", "that needs the server's rights"],
    [
      "the refusals of Supavisor, PgCat and Neon",
      "they need an outage, a full pool or failed logins that can get an address banned",
    ],
    [
      "RDS Proxy pins a session that has state",
      "another pooler would hand that state to other clients",
    ],
    ["Hyperdrive's pooling, cache and errors", "only a deployed Worker reaches it"],
  ],
};
