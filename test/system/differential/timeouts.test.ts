/** The comparison of programs with a timeout, which a retry's pause or a busy machine can reach. */

import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { whyNoCluster } from "../../support/cluster/mod.ts";
import { fragment, type Program, SURFACES } from "./program.ts";
import { runBoth, type Verdict } from "./run/both.ts";
import { type Servers, startServers } from "./run/servers.ts";

const STALL = "perform pg_sleep(60)";

describe.skipIf(whyNoCluster() !== undefined)("a program with a timeout", () => {
  let servers: Servers;
  beforeAll(async () => {
    servers = await startServers("direct");
  });
  afterAll(() => servers[Symbol.asyncDispose]());

  describe.for(SURFACES)("%s", (surface) => {
    /** Compares one call of a function. Its `nth` counts the calls over `pg`, which comes first, and holdfast together. */
    async function compare(limit: Program["limit"], body: string): Promise<Verdict> {
      const refusal = await servers.operator.runOutside(fragment(`
        drop schema if exists counted cascade; create schema counted; create sequence counted.runs;
        create function counted.call() returns void language plpgsql as $$
          declare nth int := nextval('counted.runs'); begin ${body}; end $$`));
      expect(refusal).toBeUndefined();
      const statement = { ...fragment("select counted.call()"), form: "parameters" } as const;
      return await runBoth(servers, surface, {
        limit,
        onConnect: undefined,
        hearsNotices: false,
        steps: [{ kind: "query", client: undefined, statement, times: 1, obstacle: undefined }],
      }, 3_000);
    }

    test("is allowed to time out while holdfast retries a conflict", async () => {
      const body = `if nth % 3 = 0 then ${STALL}; end if; raise serialization_failure`;
      expect(await compare("query_timeout", body)).toMatchObject({
        differences: [],
        allowed: new Set(["Retries"]),
      });
    });

    test.for([["query_timeout", 2], ["statement_timeout", 1]] as const)(
      "is rerun without a difference if %s fires only in run %i",
      async ([limit, run]) => {
        const { differences } = await compare(limit, `if nth = ${run} then ${STALL}; end if`);
        expect(differences).toEqual([]);
      },
    );

    test("is reported as a difference if only holdfast times out, in every run", async () => {
      const { differences } = await compare(
        "query_timeout",
        `if nth % 2 = 0 then ${STALL}; end if`,
      );
      expect(differences).toMatchObject([{ expected: "ok", actual: "timeout" }]);
    });
  });
});
