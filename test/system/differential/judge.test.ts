/** Programs in which holdfast is right, and which are easy to misjudge. */

import { describe, expect, test } from "vitest";
import { whyNoCluster } from "../../support/cluster/mod.ts";
import { fragment, PAUSE, type Program, type Statement, type Step } from "./program.ts";
import { runBoth } from "./run/both.ts";
import { startServers } from "./run/servers.ts";

const ONCE = { times: 1, obstacle: undefined };
const PATIENCE_MS = 3_000;

function statement(...parts: Parameters<typeof fragment>): Statement {
  return { ...fragment(...parts), form: "parameters" };
}

function program(...steps: Step[]): Program {
  return { limit: undefined, onConnect: undefined, hearsNotices: false, steps };
}

function burst(expression: string, size: number): Step {
  const text = `select ${expression} as v, pg_sleep(¤)`;
  return { kind: "burst", statement: statement(text, [], PAUSE), size, slow: [0] };
}

describe.skipIf(whyNoCluster())("the comparison with pg", () => {
  test("allows a replica to refuse the NOTIFY of a read-only batch", async () => {
    await using servers = await startServers("replica");
    const statements = [statement("notify news", ["writes"])];
    const batch = program({ kind: "batch", statements, options: { readOnly: true }, ...ONCE });
    expect(await runBoth(servers, "methods", batch, PATIENCE_MS)).toMatchObject({
      differences: [],
      allowed: new Set(["Reads on replicas"]),
    });
  });

  test.for(
    [
      [
        "shop.label()",
        "create or replace function shop.label() returns text language sql return shop.enter('label')",
      ],
      ["shop.note(null)", "alter table shop.entry alter note set default shop.enter('default')"],
    ] as const,
  )("does not depend on which client ran %s after: %s", async ([call, ddl]) => {
    await using servers = await startServers("direct");
    const bursts = program(
      { kind: "query", client: undefined, statement: statement(ddl, ["ddl", "hidden"]), ...ONCE },
      burst(call, 2),
      burst("shop.tenant()", 100),
    );
    expect((await runBoth(servers, "pool", bursts, PATIENCE_MS)).differences).toEqual([]);
  });
});
