/** Many request bodies within the default limits, in a process with a Worker's heap of 128 MB. */

import { fork } from "node:child_process";
import { once } from "node:events";
import { fileURLToPath } from "node:url";
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { type Cluster, startCluster, whyNoCluster } from "../../../support/cluster/mod.ts";
import { createTokens } from "./fixture.ts";
import { configFor } from "./sql/config.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

/** Items with commas between them, of about this length in all. */
function listOf(item: (index: number) => string, length = 1_000_000): string {
  const items: string[] = [];
  for (let used = 0; used < length; used += (items.at(-1)?.length ?? 0) + 1) {
    items.push(item(items.length));
  }
  return items.join();
}

const keyOf = (index: number): string => `"k${index.toString(36)}"`;
const rowOf = (id: number): string => `{"id":${id},"name":"user ${id}","isActive":true}`;
/** The most memory for a byte of JSON that is known: V8 gives each of these objects a list of 35 elements. */
const INDEXES = listOf(() => `${'{"34":'.repeat(50)}0${"}".repeat(50)}`);
/** The statement takes a while, so that the requests overlap. */
const STATEMENT = '"select $1::text is null, pg_sleep(0.1)"';
const queryOf = (items: string): string => `{"statement":${STATEMENT},"params":[{"a":[${items}]}]}`;

describe.skipIf(missing)(
  `bodies in a heap of 128 MB ${missing ?? ""}`,
  { timeout: 120_000 },
  () => {
    let cluster: Cluster;
    beforeAll(async () => {
      cluster = await startCluster({ replicas: 0 });
    });
    afterAll(() => cluster?.stop());

    /** Starts a server. The function that it returns sends a body several times at once, and gives the distinct statuses. */
    async function start() {
      const { tokens, entries } = await createTokens();
      const config = JSON.stringify(configFor(cluster, { tokens: entries }));
      const child = fork(fileURLToPath(new URL("results/served.ts", import.meta.url)), [config], {
        execArgv: ["--max-old-space-size=128"],
      });
      onTestFinished(() => void child.kill());
      const [port] = await once(child, "message") as [number];
      return async (times: number, body: string, path = "/query"): Promise<number[]> => {
        const statuses = await Promise.all(Array.from({ length: times }, async (_, index) => {
          const headers = { authorization: `Bearer ${index % 2 ? tokens.read : tokens.write}` };
          const init = { method: "POST", headers, body };
          const response = await fetch(`http://127.0.0.1:${port}${path}`, init);
          await response.arrayBuffer();
          return response.status;
        }));
        return [...new Set(statuses)].filter((status) => times === 1 || status !== 200);
      };
    }

    test.each([
      ["empty objects", listOf(() => "{}")],
      ["nested lists", listOf(() => "[".repeat(50) + "]".repeat(50))],
      ["short keys", `{${listOf((index) => `${keyOf(index)}:0`)}}`],
      ["objects with keys of their own", listOf((index) => `{${keyOf(index)}:0}`)],
      ["keys that are indexes", INDEXES],
      ["numbers beyond a double", listOf(() => "1e999")],
      ["empty objects and such a number", `1e999,${listOf(() => "{}")}`],
      ["indexes and such a number", `1e999,${INDEXES}`],
    ])("24 bodies of %s are served or refused, and one alone is served", async (_, items) => {
      const send = await start();
      expect([[], [429]]).toContainEqual(await send(24, queryOf(items)));
      expect(await send(1, queryOf(items))).toEqual([200]);
    });

    test("24 bodies of holdfast/remote, which have their objects in a string, are served or refused", async () => {
      const params = [["array", `[{"a":[${listOf(() => "{}")}]}]`]];
      const statement = "select $1::json is null, pg_sleep(0.1)";
      const body = JSON.stringify({ statement, params, raw: true, typed: true });
      const send = await start();
      expect([[], [429]]).toContainEqual(await send(24, body));
      expect(await send(1, body)).toEqual([200]);
    });

    test.each([
      ["/transaction", `{"statements":[${listOf(() => "{}")}]}`],
      ["/sql", `{"queries":[${listOf(() => "0")}]}`],
      [
        "/query",
        `{"statement":"s","readPreference":{"mode":"nearest","tags":[${listOf(() => "0")}]}}`,
      ],
      ["/query", `{"statement":"s",${listOf((index) => `${keyOf(index)}:0`)}}`],
    ])("a body for %s with very many invalid fields gets 400", async (path, body) => {
      expect(await (await start())(1, body, path)).toEqual([400]);
    });

    test.each([
      [100, "short statements", "1"],
      [100, "lists of 50 kB of rows", listOf(rowOf, 50_000)],
      [100, "vectors", listOf((index) => String(Math.sin(index)), 60_000)],
      [20, "texts of 1 MB", `"${"x".repeat(1_000_000)}"`],
      [8, "lists of 1 MB of rows", listOf(rowOf)],
    ])("%i %s at once are all served", async (times, _, items) => {
      expect(await (await start())(times, queryOf(items))).toEqual([]);
    });
  },
);
