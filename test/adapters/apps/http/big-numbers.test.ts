/** Callers in other languages send 64-bit ids and decimals as JSON numbers. No route may round them. */

import { afterAll, beforeAll, beforeEach, describe, expect, test } from "vitest";
import { remote } from "../../../../adapters/connectors/remote/mod.ts";
import { createHoldfast, tokenTableSql } from "../../../../mod.ts";
import { type Cluster, startCluster, whyNoCluster } from "../../../support/cluster/mod.ts";
import { type HttpApiFixture, startHttpApi } from "./fixture.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

const BIG = "9007199254740993";
const NEIGHBOUR = "9007199254740992";
const DECIMAL = "0.12345678901234567890";
const DOCUMENT = `{"id": ${BIG}, "all": [${BIG}, ${DECIMAL}]}`;

describe.skipIf(missing)(`big numbers ${missing ?? ""}`, () => {
  let cluster: Cluster;
  let api: HttpApiFixture;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 0 });
    await cluster.primary.query(
      "create table message (id bigint primary key, price numeric, doc jsonb, ids bigint[])",
    );
    await cluster.primary.query(tokenTableSql("postgres"));
    api = await startHttpApi(cluster);
  });
  beforeEach(async () => {
    await cluster.primary.query("truncate message");
    await cluster.primary.query(`insert into message values (${NEIGHBOUR}), (${BIG})`);
  });
  afterAll(async () => {
    await api?.[Symbol.asyncDispose]();
    await cluster?.stop();
  });

  /** Sends a handwritten JSON body, because `JSON.stringify` cannot produce these numbers. */
  async function send(route: string, text: string, headers: Record<string, string> = {}) {
    const response = await api.app.request(route, {
      method: "POST",
      headers: { authorization: `Bearer ${api.tokens.write}`, ...headers },
      body: text,
    });
    return { status: response.status, text: await response.text() };
  }

  async function left(): Promise<unknown> {
    return (await cluster.primary.query("select id::text from message order by id"))
      .map((row) => Object.values(row)[0]);
  }

  const DELETE = `"delete from message where id = $1"`;
  test.each([
    ["/execute", `{"statement": ${DELETE}, "params": [${BIG}]}`],
    ["/query", `{"statement": ${DELETE}, "params": [${BIG}]}`],
    ["/execute", `{"statement": ${DELETE}, "params": [${BIG}.0]}`],
    ["/execute", `{"statement": ${DELETE}, "params": [${BIG}], "raw": true}`],
    ["/transaction", `{"statements": [{"statement": ${DELETE}, "params": [${BIG}]}]}`],
    ["/sql", `{"query": ${DELETE}, "params": [${BIG}]}`],
    ["/sql", `{"queries": [{"query": ${DELETE}, "params": [${BIG}]}]}`],
    [
      "/execute",
      `{"statement": "delete from message where id = any($1::bigint[])", "params": [[${BIG}]]}`,
    ],
  ])("%s %s deletes the row that it names", async (route, body) => {
    expect((await send(route, body)).status).toBe(200);
    expect(await left()).toEqual([NEIGHBOUR]);
  });

  test.each([1, 2])("a document and a decimal are stored as they were sent (%i)", async () => {
    const body = `{"statement": "update message set price = $1, doc = $2, ids = $3 where id = $4",
      "params": [${DECIMAL}, ${DOCUMENT}, [${BIG}], ${BIG}]}`;
    expect((await send("/execute", body)).text).toContain('"rowsAffected":1');
    const stored = "select price::text, doc::text, ids::text from message where doc is not null";
    expect(await cluster.primary.query(stored)).toEqual([
      { price: DECIMAL, doc: `{"id": ${BIG}, "all": [${BIG}, ${DECIMAL}]}`, ids: `{${BIG}}` },
    ]);
  });

  test("every route returns stored numbers with all their digits", async () => {
    await cluster.primary.query(
      `update message set price = ${DECIMAL}, doc = '${DOCUMENT}' where id = ${BIG}`,
    );
    const select = `select id, price, doc, doc->'id' as alone from message where id = $1`;
    const row = `{"id":"${BIG}","price":"${DECIMAL}","doc":${DOCUMENT},"alone":${BIG}}`;
    const query = `{"statement": "${select}", "params": [${BIG}]}`;
    for (let run = 0; run < 2; run++) {
      expect((await send("/query", query)).text).toContain(`"rows":[${row}]`);
      expect((await send("/transaction", `{"statements": [${query}]}`)).text)
        .toContain(`"rows":[${row}]`);
      const lines = await send("/query", query, { accept: "application/x-ndjson" });
      expect(lines.text.split("\n")[1]).toBe(row);
    }
    const { text } = await send("/sql", `{"query": "${select}", "params": [${BIG}]}`);
    expect(text).toContain(`"doc":${DOCUMENT},"alone":${BIG}`);
  });

  test("a response that is replayed for an idempotency key has its integers", async () => {
    const body = `{"statement": "update message set doc = $1 where id = $2 returning doc",
      "params": [{"id": ${BIG}}, ${BIG}], "idempotencyKey": "replayed"}`;
    for (let run = 0; run < 2; run++) {
      expect((await send("/execute", body)).text.replaceAll(" ", "")).toContain(`{"id":${BIG}}`);
    }
  });

  test("a bigint parameter stays exact through the remote connector", async () => {
    const connector = remote({
      url: "https://db.example.com",
      token: api.tokens.write,
      fetch: async (url, init) => await api.app.request(new URL(url).pathname, init),
    });
    await using behind = createHoldfast({
      endpoints: [{ id: "home", role: "primary", connector }],
      alerts: false,
    });
    await behind.query("delete from message where id = $1", [BigInt(BIG)]);
    expect(await left()).toEqual([NEIGHBOUR]);
  });

  test("an idempotency key reused with an adjacent 64-bit id gets KEY_REUSED", async () => {
    const body = (id: string): string =>
      `{"statement": ${DELETE}, "params": [${id}], "idempotencyKey": "k1"}`;
    expect((await send("/execute", body(BIG))).status).toBe(200);
    expect((await send("/execute", body(BIG))).status).toBe(200);
    expect((await send("/execute", body(NEIGHBOUR))).text).toContain("KEY_REUSED");
    expect(await left()).toEqual([NEIGHBOUR]);
  });
});
