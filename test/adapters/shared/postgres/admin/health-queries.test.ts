/** What a server that refuses, fails or hangs up leads to: without a server. */

import { describe, expect, test } from "vitest";
import { HealthChecks } from "../../../../../adapters/shared/postgres/admin/health-checks.ts";
import { Refusals } from "../../../../../adapters/shared/postgres/admin/refusals.ts";
import { Lags } from "../../../../../adapters/shared/postgres/admin/replication-lag.ts";
import { Failure } from "../../../../../src/model/failure.ts";
import type { Answer } from "../../../../../src/model/result.ts";

function refusal(code: string, connection: "usable" | "broken" = "usable"): Failure {
  return new Failure({
    origin: "server",
    phase: "answering",
    code,
    message: "refused",
    connection,
  });
}

function one(...values: readonly unknown[]): Answer {
  const named = values.map((value, i) => [`Part${i}`, value] as const);
  return { rows: [Object.fromEntries(named)], fields: [], rowsAffected: 0 };
}

interface Server {
  readonly account: HealthChecks;
  readonly asked: string[];
  readonly destroyed: () => number;
}

/** A server that answers a text by the first of the rules whose word is in it. */
function server(
  rules: readonly (readonly [string, Answer | Failure])[],
  isInTransaction = false,
): Server {
  const asked: string[] = [];
  let destroyed = 0;
  const account = new HealthChecks({
    runQuery: (text) => {
      // Its catalog denies nothing, and gives no answer to a first question.
      if (text.includes("has_function_privilege")) return Promise.resolve(one(""));
      if (destroyed > 0) return Promise.reject(refusal("CONNECTION_DESTROYED", "broken"));
      asked.push(text);
      const answer = rules.find(([word]) => text.includes(word))?.[1] ?? one();
      return answer instanceof Failure ? Promise.reject(answer) : Promise.resolve(answer);
    },
    isInTransaction: () => isInTransaction,
    destroy: () => destroyed++,
  }, { lags: new Lags(), refusals: new Refusals() });
  return { account, asked, destroyed: () => destroyed };
}

const ABLE = ["as able", one("true")] as const;

describe("rehearse()", () => {
  test("rehearse() tests a writable server for wraparound, then rolls back", async () => {
    const { account, asked } = server([ABLE]);
    expect(await account.rehearse()).toEqual({ writable: true });
    expect(asked.map((text) => /begin|able|txid|rollback/.exec(text)?.[0])).toEqual([
      "begin",
      "able",
      "txid",
      "rollback",
    ]);
  });

  test.each(["25006", "54000", "53100"])(
    "rehearse() reports SQLSTATE %s as not writable",
    async (code) => {
      const { account, asked } = server([ABLE, ["txid", refusal(code)]]);
      expect(await account.rehearse()).toEqual({ writable: false });
      expect(asked.at(-1)).toBe("rollback");
    },
  );

  test("rehearse() stops requesting a transaction id after a permission error", async () => {
    const { account, asked } = server([ABLE, ["txid", refusal("42501")]]);
    for (let i = 0; i < 2; i++) expect(await account.rehearse()).toEqual({ writable: true });
    expect(asked.filter((text) => text.includes("txid"))).toHaveLength(1);
    expect(asked.at(-1)).toBe("rollback");
  });

  test("rehearse() rolls back and rejects with the first error", async () => {
    const wrong = refusal("57014");
    for (const rules of [[["as able", wrong]], [ABLE, ["txid", wrong]]] as const) {
      const { account, asked, destroyed } = server(rules);
      await expect(account.rehearse()).rejects.toBe(wrong);
      expect([asked.at(-1), destroyed()]).toEqual(["rollback", 0]);
    }
  });

  test("rehearse() destroys the connection if ROLLBACK fails", async () => {
    const [wrong, stuck] = [refusal("57014"), refusal("XX000")];
    const good = server([ABLE, ["rollback", stuck]]);
    await expect(good.account.rehearse()).rejects.toBe(stuck);
    expect(good.destroyed()).toBe(1);
    const bad = server([["as able", wrong], ["rollback", stuck]]);
    await expect(bad.account.rehearse()).rejects.toBe(wrong);
    expect(bad.destroyed()).toBe(1);
  });

  test("rehearse() rejects without ROLLBACK if BEGIN fails or a transaction is already open", async () => {
    const refuses = server([["begin", refusal("08P01")]]);
    await expect(refuses.account.rehearse()).rejects.toMatchObject({ code: "08P01" });
    expect(refuses.asked).toEqual(["begin"]);
    const busy = server([ABLE], true);
    await expect(busy.account.rehearse()).rejects.toMatchObject({
      code: "BUSY",
      phase: "connecting",
      connection: "usable",
    });
    expect(busy.asked).toEqual([]);
  });
});

describe("inspect()", () => {
  test("inspect() returns a primary's timeline and system identifier", async () => {
    const { account } = server([[
      "select",
      one(
        false,
        7,
        "12345678901234567890",
        false,
        2,
        "750",
        null,
        "4096",
        ...Array(7).fill(null),
        "1024",
        "1024",
      ),
    ]]);
    expect(await account.inspect()).toEqual({
      role: "primary",
      generation: 7,
      system: "12345678901234567890",
      followers: 2,
      transactions: 750,
      position: 4096,
      forkedAt: 1024,
      replayedPosition: 1024,
      hasStreamed: true,
    });
  });

  test.each([
    [[3, 2, null], { timeline: 3, replayedTimeline: 2 }],
    [[null, 2, 3], { timeline: 3, replayedTimeline: 2 }],
    // Without the right to read all statistics: what was replayed is told, what is newest is not.
    [[null, 2, null], { replayedTimeline: 2 }],
  ])("inspect() returns a replica's timelines: %j", async (told, said) => {
    const account = server([[
      "select",
      one(true, null, "1", false, null, "750", 1_000.5, null, null, true, ...told, 0.5),
    ]]).account;
    const known = {
      role: "replica",
      system: "1",
      receiving: true,
      transactions: 750,
      replicatedAt: 1_000.5,
    };
    expect(await account.inspect()).toEqual({ ...known, ...said });
  });

  test("inspect() falls back to a simpler query when functions are refused, and keeps using it", async () => {
    const { account, asked } = server([
      ["pg_ls_waldir", refusal("42501")],
      ["pg_control_system", refusal("42883")],
      ["pg_walfile_name", refusal("0A000")],
      ["select", one(true, 0.25)],
    ]);
    for (let n = 0; n < 2; n++) expect(await account.inspect()).toEqual({ role: "replica" });
    expect(asked).toHaveLength(5);
  });

  test("inspect() rejects on an error other than a missing function or privilege", async () => {
    const failure = refusal("57014");
    await expect(server([["select", failure]]).account.inspect()).rejects.toBe(failure);
  });
});

describe("measure()", () => {
  const standby = JSON.stringify([1, true, 5_000, null, false, 9, 9, 4_000]);
  const all = one("[7, 97]", standby, '["18446744073709551615"]');

  test("measure() sends one query and returns a 64-bit WAL position exactly", async () => {
    const { account, asked } = server([["select", all]]);
    expect(await account.measure()).toEqual({
      connectionsUsed: 7,
      connectionsMax: 97,
      lagMs: 1_000,
      position: 18_446_744_073_709_551_615n,
    });
    expect(asked).toHaveLength(1);
  });

  test("measure() omits a forbidden metric and does not query it again", async () => {
    const { account, asked } = server([
      ["pg_stat_get_wal_receiver", refusal("42501")],
      ["as part1", one("[7, 97]", '["12"]')],
      ["backend_idset", one("[7, 97]")],
      ["pg_current_wal_lsn", one('["12"]')],
    ]);
    const rest = { connectionsUsed: 7, connectionsMax: 97, position: 12n };
    expect(await account.measure()).toEqual(rest);
    expect(asked).toHaveLength(4);
    expect(await account.measure()).toEqual(rest);
    expect(asked).toHaveLength(5);
  });

  test("measure() returns an empty object if the server supports none of its queries", async () => {
    const { account } = server([["select", refusal("42883")]]);
    expect(await account.measure()).toEqual({});
    expect(await account.measure()).toEqual({});
  });

  test("measure() omits values that the application's transform made unreadable", async () => {
    const { account } = server([["select", one(7, "{", '["1"]')]]);
    expect(await account.measure()).toEqual({ position: 1n });
  });

  test("measure() rejects on a cancelled query or a broken connection", async () => {
    for (const failure of [refusal("57014"), refusal("42501", "broken")]) {
      await expect(server([["select", failure]]).account.measure()).rejects.toBe(failure);
    }
  });
});

describe("an error with a generic SQLSTATE", () => {
  test.each(["XX000", "P0001", "00000"])(
    "%s marks a query as unsupported if the error repeats while another query succeeds",
    async (code) => {
      const { account, asked } = server([["pg_", refusal(code)], ["show", refusal(code)]]);
      expect(await account.inspect()).toEqual({ role: "primary", isAssumed: true });
      asked.length = 0;
      await account.inspect();
      expect(asked).toEqual(["select 1"]);
    },
  );

  test("rejects inspect() and marks no query as unsupported if every query fails", async () => {
    const failure = refusal("XX000");
    const rules: [string, Answer | Failure][] = [["select", failure]];
    const { account } = server(rules);
    await expect(account.inspect()).rejects.toBe(failure);
    rules[0] = ["pg_ls_waldir", one(false, 7)];
    expect(await account.inspect()).toEqual({ role: "primary", generation: 7 });
  });
});
