/** What a request costs the README's Worker, beside `pg`. It expects the table of `docs/reference/workers.md`. */

import { readFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { ROOT } from "../../../scripts/step.ts";
import { blocksIn, isWorker } from "../../package/docs/blocks.ts";
import { type Cluster, startCluster, whyNoCluster } from "../../support/cluster/mod.ts";
import { bundle } from "../workerd/bundle.ts";
import { type CountedLine, countRoundTrips } from "../workerd/round-trips.ts";
import { startWorkerd } from "../workerd/workerd.ts";

const README = blocksIn("README.md").find(isWorker)?.text ?? "";
const CLIENT = /const db = connect[^]*?DurableObject\) \{\}/;
const HANDLER = /(?<=async function fetch\(request: Request\) \{)[^]*?(?=\n\})/;

const WRITE = `await db.query("insert into visits default values"); return Response.json([]);`;
const TRANSACTION = `await db.transaction(async (tx) => {
    await tx.query("insert into visits values ($1, $2)", [1, "a"]);
    await tx.query("update visits set page = $1 where id = $2", ["b", 1]);
    await tx.query("delete from visits where page = $1", ["b"]);
  });
  return Response.json([]);`;

const withPg = (handler: string, url: string): string => `
  import { env } from "cloudflare:workers";
  import pg from "pg";
  export default { async fetch(request) {
    const db = new pg.Client(${url});
    await db.connect();
    db.transaction = async (work) => { await db.query("begin"); await work(db); await db.query("commit"); };
    ${handler}
  } };`;

interface Job {
  readonly method?: string;
  readonly hasCookie?: boolean;
  /** In place of the README's handler. */
  readonly handler?: string;
  readonly isHyperdrive?: boolean;
}

const JOBS: Readonly<Record<string, Job>> = {
  "Read": {},
  "Read with a cookie": { hasCookie: true },
  "Write, with its bookmark": { handler: WRITE },
  "Write with a cookie": { handler: WRITE, hasCookie: true },
  "Write and read (`POST`)": { method: "POST" },
  "Hyperdrive: read": { isHyperdrive: true },
  "Hyperdrive: transaction of three": { handler: TRANSACTION, isHyperdrive: true },
};

/** The Durable Object's health checks pass the same proxies, so the fewest of so many tries count. */
const TRIES = 4;
/** The startup message, and two of SCRAM. */
const LOGIN_TRIPS = 3;

/** The Query and Execute messages after the startup message. */
function statementsOf({ sent }: CountedLine): number {
  const bytes = Buffer.from(sent, "latin1");
  let count = 0;
  for (
    let at = sent ? bytes.readInt32BE(0) : 0;
    at < bytes.length;
    at += 1 + bytes.readInt32BE(at + 1)
  ) {
    if ("QE".includes(sent.charAt(at))) count++;
  }
  return count;
}

/** The figures of a row: for `pg`, a fresh isolate and a warm one. */
function documented(name: string): string[] {
  const rows = readFileSync(join(ROOT, "docs/reference/workers.md"), "utf8").split("\n")
    .map((line) => line.split("|").slice(1, -1).map((cell) => cell.trim()));
  return rows.find(([first]) => first === name)?.slice(1) ?? [];
}

describe.skipIf(whyNoCluster())("round trips, logins and statements of a request", () => {
  let cluster: Cluster;
  beforeAll(async () => {
    cluster = await startCluster({ replicas: 1, auth: "scram-sha-256" });
    await cluster.primary.query("create table visits (id int, page text)");
  });
  afterAll(() => cluster?.stop());

  /** The costs of the first and the second request of an isolate. */
  async function costsOf(contents: string, { method = "GET", hasCookie, isHyperdrive }: Job) {
    const [replica = cluster.primary] = cluster.replicas;
    await using toPrimary = await countRoundTrips(cluster.primary.port);
    await using toReplica = await countRoundTrips(replica.port);
    toPrimary.delayMs = toReplica.delayMs = 15;
    const [DATABASE_URL, REPLICA_URL] = [
      toPrimary.via(cluster.primary.url()),
      toReplica.via(replica.url()),
    ];
    const stdin = { contents, resolveDir: ROOT, loader: "ts" } as const;
    const text = await bundle(new URL(import.meta.url), {}, {
      entryPoints: [],
      stdin,
      minify: true,
    });
    const hasObject = contents.includes("HoldfastCoordinator");
    await using place = await startWorkerd({
      // Here a binding has the name of its class.
      entry: { text: text.replace("as HoldfastCoordinator", "as HOLDFAST") },
      isolates: 1 + TRIES,
      objects: hasObject ? ["HOLDFAST"] : [],
      bindings: { DATABASE_URL, REPLICA_URL },
      hyperdrives: isHyperdrive ? { DB: DATABASE_URL } : {},
    });
    const measure = async (isolate: number): Promise<number[]> => {
      const posted = await place.fetch("/", { method: "POST" });
      await posted.json();
      const [cookie = ""] = posted.headers.get("set-cookie")?.split(";") ?? [];
      if (hasObject) expect(cookie).toContain("=hf1.");
      // Flushes the WAL up to the bookmark.
      await cluster.primary.query("insert into visits default values");
      await cluster.waitCaughtUp();
      const lines = [toPrimary.record(), toReplica.record()];
      const headers = hasCookie ? { cookie } : {};
      expect(await (await place.fetch("/", { isolate, method, headers })).json()).toBeInstanceOf(
        Array,
      );
      const sum = (of: (line: CountedLine) => number) =>
        lines.flat().reduce((all, one) => all + of(one), 0);
      return [
        sum(({ count }) => count) - (isHyperdrive ? LOGIN_TRIPS : 0),
        lines.flat().length,
        sum(statementsOf),
      ];
    };
    const fewest = [[], []] as number[][];
    for (let isolate = 1; isolate <= TRIES; isolate++) {
      for (const [index, before] of fewest.entries()) {
        fewest[index] = (await measure(isolate)).map((n, at) => Math.min(n, before[at] ?? n));
      }
    }
    expect(place.takeLogs()).toEqual([]);
    return fewest.map((costs) => costs.join(" · "));
  }

  test.each(Object.entries(JOBS))("%s", async (name, job) => {
    const { handler = HANDLER.exec(README)?.[0] ?? "", isHyperdrive } = job;
    const printed = README.replace(HANDLER, () => handler);
    const worker = isHyperdrive
      ? printed.replace(CLIENT, "const db = connect(env.DB, { cached: false });")
      : printed;
    const url = isHyperdrive ? "env.DB.connectionString" : "env.DATABASE_URL";
    const [ofPg] = await costsOf(withPg(handler, url), job);
    expect([ofPg, ...await costsOf(worker, job)]).toEqual(documented(name));
  }, 120_000);
});
