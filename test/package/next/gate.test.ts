/** Only a call that would fill the pool passes the connector's gate. */

import { expect, test, vi } from "vitest";
import { neon } from "../../../adapters/connectors/neon/mod.ts";
import { connect } from "../../../adapters/connectors/postgres/mod.ts";

const connector = neon({
  url: "postgres://u:p@ep-a.eu-central-1.aws.neon.tech/shop",
  fetch: () =>
    Promise.resolve(Response.json({ fields: [], rows: [], command: "UPDATE", rowCount: 1 })),
});
const WRITE = "update views set n = n + 1";

test("without Next.js there is no gate", () => {
  expect(connector).not.toHaveProperty("gate");
});

test("calls that leave a place free skip the gate", async () => {
  const gate = vi.fn<() => Promise<undefined>>(() => Promise.resolve(undefined));
  await using db = connect({ ...connector, gate: { isNeeded: () => true, pass: gate } }, {
    pool: { max: 3 },
  });
  await Promise.all([db.query(WRITE), db.query(WRITE)]);
  expect(gate).not.toHaveBeenCalled();
});

test("a call at the gate holds no place, and fails as unsent at its deadline", async () => {
  const gate = vi.fn<() => Promise<undefined>>(() => Promise.resolve(undefined))
    .mockReturnValueOnce(new Promise(() => {}));
  await using db = connect({ ...connector, gate: { isNeeded: () => true, pass: gate } }, {
    pool: { max: 1 },
  });
  expect(await Promise.allSettled([db.query(WRITE, [], { timeoutMs: 500 }), db.query(WRITE)]))
    .toMatchObject([{ reason: { executed: "no" } }, { value: { rowsAffected: 1 } }]);
});
