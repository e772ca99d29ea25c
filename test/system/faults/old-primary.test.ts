/**
 * An old primary comes back on a real cluster: as a primary still, as a replica whose history went another way, as
 * one whose history did not. None of what only it has may ever be read, and nothing written to it.
 */

import { expect, test } from "vitest";
import { createHoldfast, type Holdfast, type HoldfastEvent } from "../../../mod.ts";
import { postgres } from "../../../adapters/connectors/postgres/mod.ts";
import {
  type Cluster,
  type ClusterNode,
  startCluster,
  until,
  whyNoCluster,
} from "../../support/cluster/mod.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

/** Rows that were never acknowledged to anybody of ours. */
const FORGED = 1_000_000;

interface Scene extends AsyncDisposable {
  readonly cluster: Cluster;
  readonly db: Holdfast;
  readonly old: ClusterNode;
  readonly next: ClusterNode;
  readonly third: ClusterNode;
  /** Promotes `next` behind holdfast's back, and has it noticed. */
  promote(): Promise<void>;
  role(of: ClusterNode): string | undefined;
  /** What was told of an endpoint that came back. */
  told(of: ClusterNode): readonly string[];
  /** Calls while something comes about; fails when something forged is read or a write goes astray. */
  meanwhile(what: string, check: () => boolean): Promise<void>;
}

async function scene(): Promise<Scene> {
  const cluster = await startCluster();
  const [next, third] = cluster.replicas;
  if (next === undefined || third === undefined) throw new Error("No replicas");
  const old = cluster.primary;
  const events: HoldfastEvent[] = [];
  await old.query("create table t (id int)");
  await cluster.waitCaughtUp();
  const db = createHoldfast({
    endpoints: cluster.nodes.map((node) => ({
      id: node.name,
      connector: postgres(node.url()),
    })),
    probe: { intervalMs: 500 },
    readPreference: "secondaryPreferred",
    observer: (event) => events.push(event),
  });
  await db.discover();
  const role = (of: ClusterNode): string | undefined =>
    db.stats().endpoints.find(({ id }) => id === of.name)?.role;
  let written = 0;
  return {
    cluster,
    db,
    old,
    next,
    third,
    role,
    told: (of) =>
      events.flatMap((event) =>
        event.type === "returned" && event.endpoint === of.name ? event.state : []
      ),
    async promote() {
      await next.promote();
      await cluster.follow(third, next);
      await until(() => role(next) === "primary" && role(third) === "replica", {
        what: "the new primary and its replica to be believed",
      });
    },
    async meanwhile(what, check) {
      await until(async () => {
        const { rows, servedBy } = await db.query<{ id: number }>(
          "select id from t where id >= $1",
          [FORGED],
        );
        expect({ rows, servedBy }).toMatchObject({ rows: [] });
        const write = await db.execute("insert into t values ($1)", [written++]);
        expect(write.servedBy).toBe(next.name);
        return check();
      }, { what, timeoutMs: 30_000, detail: () => JSON.stringify(events.slice(-10)) });
    },
    async [Symbol.asyncDispose]() {
      await db.close();
      await cluster.stop();
    },
  };
}

test.skipIf(missing)(
  "a diverged old primary gets no traffic, in either role, until it is rebuilt",
  { timeout: 90_000 },
  async () => {
    await using s = await scene();
    await s.old.kill();
    await s.promote();
    await s.old.start({ as: "primary" });
    // Far beyond where the new one is: positions of two timelines must not be compared.
    await s.old.query("insert into t select generate_series($1::int, $1 + 20000)", [FORGED]);
    const [zombie] = await s.old.query("select pg_current_wal_lsn() > $1::pg_lsn as ahead", [
      (await s.next.query("select pg_current_wal_lsn()::text as lsn"))[0]?.["lsn"],
    ]);
    expect(zombie).toEqual({ ahead: true });
    await s.meanwhile("the zombie to be told of", () => s.told(s.old).includes("stillPrimary"));
    expect(s.role(s.old)).toBe("outdated");

    await s.old.stop("immediate");
    await s.old.start({ as: "standby", follow: s.next });
    // It takes readers, and would serve what never was.
    expect(await s.old.query("select 1 from t where id = $1", [FORGED])).toHaveLength(1);
    await s.meanwhile("it to be found diverged", () => s.told(s.old).at(-1) === "diverged");
    expect(s.role(s.old)).toBe("outdated");

    await s.cluster.rejoin(s.old, s.next);
    await s.meanwhile("it to be taken back", () => s.told(s.old).at(-1) === "takenBack");
    expect(s.role(s.old)).toBe("replica");
    // What it was copied from is of the new timeline for certain: nothing is waited for.
    expect(s.told(s.old)).toEqual(["stillPrimary", "following", "diverged", "takenBack"]);
  },
);

test.skipIf(missing)(
  "a cleanly stopped old primary is used again once it restarts as a standby",
  { timeout: 60_000 },
  async () => {
    await using s = await scene();
    await s.old.stop("fast");
    await s.promote();
    await s.old.start({ as: "standby", follow: s.next });
    await s.meanwhile("it to be taken back", () => s.role(s.old) === "replica");
    expect(s.told(s.old)).toEqual(["following", "takenBack"]);
  },
);
