/** `isHoldfastError` knows an error that crossed RPC exactly if its fields arrived. */

import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { type Cluster, startCluster, whyNoCluster } from "../../support/cluster/mod.ts";
import { bundle } from "./bundle.ts";
import { startWorkerd, type Workerd, type WorkerdOptions } from "./workerd.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

interface Seen {
  readonly isKnown: boolean;
  readonly fields: Readonly<Record<string, unknown>>;
  readonly runs: number;
}

const WAYS = ["object", "service", "both"];

describe.skipIf(missing)(`errors over RPC ${missing ?? ""}`, () => {
  let cluster: Cluster;
  let text: string;
  let place: Workerd;
  const start = (more: Partial<WorkerdOptions>): Promise<Workerd> =>
    startWorkerd({
      entry: { text },
      isolates: 2,
      objects: ["Room"],
      services: ["Service"],
      bindings: { URL: cluster.primary.url() },
      ...more,
    });
  const seen = async (path: string, at = place): Promise<Seen> =>
    await (await at.fetch(path, { isolate: 1 })).json() as Seen;

  beforeAll(async () => {
    cluster = await startCluster({ replicas: 0 });
    await cluster.primary.query(
      "create table note (id int primary key); insert into note values (1)",
    );
    text = await bundle(new URL("rpc-errors-worker.ts", import.meta.url));
    place = await start({});
  });
  afterAll(async () => {
    await place?.dispose();
    await cluster?.stop();
  });

  test.each([
    ["duplicate", { code: "QUERY", sqlState: "23505", constraint: "note_pkey", statement: 1 }],
    ["aborted", { name: "AbortedError", code: "ABORTED", executed: "no" }],
    ["conflict", { code: "CONFLICT", retryLater: true }],
    ["option", { code: "OPTION", problems: [{ path: "options.timeoutMs" }] }],
  ])("%s arrives with every field", async (how, fields) => {
    const here = await seen(`/here/${how}`);
    expect(here).toMatchObject({ isKnown: true, fields });
    for (const way of WAYS) expect(await seen(`/${way}/${how}`)).toMatchObject(here);
  });

  test("an ambiguous write keeps its code and executed: unknown", async () => {
    expect(await seen("/object/lost")).toMatchObject({
      isKnown: true,
      fields: { code: "AMBIGUOUS_WRITE", executed: "unknown", retryLater: false },
    });
  });

  test("another library's error with similar fields is not recognised as a holdfast error", async () => {
    expect(await seen("/object/alike")).toMatchObject({
      isKnown: false,
      fields: { code: "QUERY" },
    });
  });

  test("an error whose cause cannot be cloned loses its fields and is not recognised", async () => {
    const { isKnown, fields } = await seen("/object/unclonable");
    expect([isKnown, fields["code"]]).toEqual([false, undefined]);
  });

  test("a transaction is not retried for a conflict error received over RPC", async () => {
    expect(await seen("/transaction/conflict")).toMatchObject({ isKnown: true, runs: 1 });
  });

  test("with a compatibility date before 2026-04-21, only the message arrives", async () => {
    await using old = await start({ compatibilityDate: "2026-04-20" });
    for (const way of WAYS) {
      const { isKnown, fields } = await seen(`/${way}/duplicate`, old);
      expect([isKnown, fields["code"]]).toEqual([false, undefined]);
      expect(fields["message"]).toMatch(/^QueryError: /);
    }
  });

  test("enhanced_error_serialization keeps the fields under an older compatibility date", async () => {
    const flags = ["enhanced_error_serialization"];
    await using old = await start({ compatibilityDate: "2026-04-20", flags });
    for (const way of WAYS) {
      expect(await seen(`/${way}/duplicate`, old))
        .toMatchObject({ isKnown: true, fields: { code: "QUERY", executed: "no" } });
    }
  });
});
