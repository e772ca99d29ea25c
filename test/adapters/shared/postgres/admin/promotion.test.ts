/**
 * A standby that does not heed the first word: it was told in the very moment in which it gave up on a connection, and would
 * lie down for `wal_retrieve_retry_interval`. On a real server that is a matter of chance.
 */

import { expect, test } from "vitest";
import type { RunQuery } from "../../../../../adapters/shared/postgres/admin/internal-query.ts";
import { PgReplication } from "../../../../../adapters/shared/postgres/admin/replication.ts";
import { Failure } from "../../../../../src/model/failure.ts";

/** A standby that becomes the primary when it was told so often. */
function standby(heedsAfter: number): { readonly ask: RunQuery; readonly words: () => number } {
  let words = 0;
  const ask: RunQuery = (text) => {
    if (!text.includes("pg_promote")) {
      return Promise.resolve({ rows: [{ standby: String(words < heedsAfter) }] } as never);
    }
    if (words >= heedsAfter) return Promise.reject(refusal("55000", "recovery is not in progress"));
    words++;
    return Promise.resolve({ rows: [{ pg_promote: true }] } as never);
  };
  return { ask, words: () => words };
}

function refusal(code: string, message: string): Failure {
  return new Failure({
    origin: "server",
    phase: "answering",
    code,
    message,
    connection: "usable",
  });
}

test("promote() calls pg_promote() again if the server is still a standby", async () => {
  const { ask, words } = standby(2);
  await new PgReplication(ask).promote();
  expect(words()).toBe(2);
});

test("promote() succeeds on a server that is already a primary", async () => {
  const { ask, words } = standby(0);
  await new PgReplication(ask).promote();
  expect(words()).toBe(0);
});

test("promote() limits its attempts, and names a missing privilege", async () => {
  const { ask, words } = standby(Infinity);
  await new PgReplication(ask).promote();
  expect(words()).toBeLessThan(20);
  const forbidden = new PgReplication(() => Promise.reject(refusal("42501", "permission denied")));
  await expect(forbidden.promote()).rejects.toThrow("execute on pg_promote");
});
