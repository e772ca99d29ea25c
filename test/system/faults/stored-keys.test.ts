/**
 * Idempotency keys across releases: during a deploy processes of 0.1.0 and of today share one table.
 */

import { readFileSync } from "node:fs";
import { afterAll, beforeAll, beforeEach, describe, expect, test } from "vitest";
import { postgres } from "../../../adapters/connectors/postgres/mod.ts";
import { createHoldfast, type Holdfast } from "../../../mod.ts";
import { type Cluster, startCluster, whyNoCluster } from "../../support/cluster/mod.ts";
import { CALLS, LOG } from "./stored-keys.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

interface Row {
  readonly id: string;
  readonly print: string;
  readonly outcome: string;
}
const file = new URL("stored-keys.json", import.meta.url);
const stored = JSON.parse(readFileSync(file, "utf8")) as readonly Row[];

/** What 0.1.0 knows beside JSON. */
const TAGS = ["number", "bigint", "undefined", "date", "bytes", "buffer", "object", "own"];

describe.skipIf(missing)(`idempotency keys across releases ${missing ?? ""}`, () => {
  let cluster: Cluster;
  let db: Holdfast;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 0 });
    await cluster.primary.query(LOG);
    db = createHoldfast({
      endpoints: [{
        id: "a",
        role: "primary",
        connector: postgres({ url: cluster.primary.url() }),
      }],
    });
    await db.tokens.prepare();
  });
  beforeEach(() => cluster.primary.query("truncate log, holdfast_token"));
  afterAll(async () => {
    await db?.close();
    await cluster?.stop();
  });

  test.each(stored)(
    "a key stored by 0.1.0 returns its outcome without running again: $id",
    async ({ id, print, outcome }) => {
      const call = CALLS[id];
      const first = await call?.(db, "another");
      await db.query("truncate log");
      await db.query("insert into holdfast_token (id, print, outcome) values (?, ?, ?)", [
        id,
        print,
        outcome,
      ]);
      const again = await call?.(db, id);
      expect(withoutRun(again)).toEqual(withoutRun(first));
      expect(await cluster.primary.query("select * from log")).toEqual([]);
    },
  );

  test.each(stored)(
    "a new key is stored in the format of 0.1.0: $id",
    async ({ id, print, outcome }) => {
      await CALLS[id]?.(db, id);
      const { rows: [row] } = await db.query<Row>("select * from holdfast_token");
      expect(row?.print).toBe(print);
      expect(plain(row?.outcome ?? "")).toMatchObject(plain(outcome));
      const tags = [...(row?.outcome ?? "").matchAll(/\$holdfast\\*":\\*"(\w+)/g)].map(([, tag]) =>
        tag
      );
      expect(tags.filter((tag) => !TAGS.includes(tag ?? ""))).toEqual([]);
    },
  );
});

/** A batch keeps texts in its text. */
function plain(outcome: string): object {
  const value = JSON.parse(outcome) as unknown;
  if (!Array.isArray(value)) return { value };
  return { value: value.map((one: string) => JSON.parse(one) as unknown) };
}

/** What a result says of its own run. */
function withoutRun(result: unknown): unknown {
  if (Array.isArray(result)) return result.map(withoutRun);
  if (typeof result !== "object" || result === null || !("servedBy" in result)) return result;
  return { ...result, attempts: 0, elapsedMs: 0, recovered: undefined };
}
