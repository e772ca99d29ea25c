/** Sessions and bookmarks after a failover that lost writes, an upgrade or a restore. */

import { describe, expect, test } from "vitest";
import type { ClientState } from "../../../src/client/client-state.ts";
import { generationOf, type Topology } from "../../../src/model/topology.ts";
import { stateOfWrites } from "../../../src/sessions/rules/lost-writes.ts";
import { followTopology } from "../../../src/topology/replication-positions.ts";
import { errorOf, stage } from "../../support/stage/mod.ts";
import { placed, servedBy } from "../../support/stage/positions.ts";

const INSERT = "insert into t values (1)";

type Placed = ReturnType<typeof placed>;

async function write(s: Placed, session = s.db.session()) {
  await s.clock.runUntil(session.query(INSERT));
  return { session, bookmark: await s.clock.runUntil(session.bookmark()) };
}

/** `b` is promoted with the changes up to `forkedAt`, and goes on far beyond the old primary. */
async function failOver(s: Placed, forkedAt: bigint | undefined): Promise<void> {
  s.a.die();
  const report = s.b.report.bind(s.b);
  s.b.report = () => ({
    ...report(),
    ...(forkedAt !== undefined && { forkedAt: Number(forkedAt) }),
  });
  Object.assign(s.b, { role: "primary", generation: 2 });
  Object.assign(s.stream, { timeline: 2, end: 500n });
  await s.clock.runUntil(s.db.discover());
}

describe("checkWrites()", () => {
  test("returns kept if there was no write or no failover", async () => {
    const s = placed({ readPreference: "primary" });
    const session = s.db.session();
    expect(await session.checkWrites()).toBe("kept");
    await s.clock.runUntil(session.query(INSERT));
    await s.clock.advance(5_000);
    expect(await s.clock.runUntil(session.checkWrites())).toBe("kept");
  });

  test("returns kept before the timeline fork and lost after it, also from a bookmark", async () => {
    const s = placed();
    const early = await write(s);
    const fork = s.stream.end;
    const late = await write(s);
    await failOver(s, fork);
    for (const [{ session, bookmark }, state] of [[early, "kept"], [late, "lost"]] as const) {
      expect(await s.clock.runUntil(session.checkWrites())).toBe(state);
      expect(await s.clock.runUntil(s.db.session({ bookmark }).checkWrites())).toBe(state);
    }
    expect(await servedBy(s, late.session)).toBe("b");
  });

  test("still returns lost after a later write on the new primary", async () => {
    const s = placed();
    const { session } = await write(s);
    await failOver(s, 100n);
    await write(s, session);
    expect(await s.clock.runUntil(session.checkWrites())).toBe("lost");
  });

  test("returns lost after a restore on the same timeline, however far the WAL advances", async () => {
    const s = placed();
    const { session } = await write(s);
    const { place } = s.a;
    if (place !== undefined) s.a.place = () => ({ ...place(), server: "a restored copy" });
    s.stream.end = 50n;
    expect(await s.clock.runUntil(session.checkWrites())).toBe("lost");
    s.stream.end = 500n;
    expect(await s.clock.runUntil(session.checkWrites())).toBe("lost");
  });

  test("returns unknown if the fork position is not reported", async () => {
    const s = placed();
    const { session } = await write(s);
    await failOver(s, undefined);
    expect(await s.clock.runUntil(session.checkWrites())).toBe("unknown");
  });

  test.each([[100n, "lost"], [101n, "unknown"]])(
    "never returns kept for a write whose WAL position was not fetched (fork at %d)",
    async (fork, state) => {
      const s = placed({ readPreference: "primary" });
      await write(s);
      const session = s.db.session();
      await s.clock.runUntil(session.query(INSERT));
      await failOver(s, fork);
      expect(await s.clock.runUntil(session.checkWrites())).toBe(state);
    },
  );

  test("returns unknown if the database reports no WAL positions", async () => {
    const s = stage();
    const session = s.db.session();
    await s.clock.runUntil(session.query(INSERT));
    expect(await s.clock.runUntil(session.checkWrites())).toBe("unknown");
    expect(await s.clock.runUntil(s.db.session({ bookmark: "hf1.t" }).checkWrites())).toBe(
      "unknown",
    );
  });

  test("fails while there is no primary", async () => {
    const s = placed();
    const { session } = await write(s);
    s.a.die();
    expect(await errorOf(s, session.checkWrites())).toMatchObject({ code: "UNAVAILABLE" });
  });

  test.each(
    [
      [[[2, 60], [3, 70]], "kept"],
      [[[2, 40], [3, 70]], "lost"],
      [[[3, 70]], "unknown"],
      [[[3, 40]], "lost"],
    ] as const,
  )("after two failovers with the forks %j returns %s", (forks, state) => {
    const primary = { timeline: 3, position: 90n };
    expect(stateOfWrites({ timeline: 1, position: 50n }, primary, new Map<number, number>(forks)))
      .toBe(state);
  });
});

describe.each([
  ["an upgrade", "7599999999999999999", "unknown"],
  ["a restore with an older timeline", undefined, "lost"],
])("after %s", (_, newSystem, state) => {
  /** The former cluster is on its third timeline, and its replicas are known to be far ahead of the new one's. */
  async function replaced() {
    const s = placed();
    const servers = [s.a, s.b, s.c];
    for (const one of servers) one.system = s.stream.system;
    s.a.generation = s.stream.timeline = 3;
    s.stream.end = 9_000n;
    await s.clock.runUntil(s.db.discover());
    const before = await write(s);
    for (const one of [s.b, s.c]) s.stream.seen.set(one, s.stream.end);
    for (let i = 0; i < 6; i++) await servedBy(s, before.session);

    const system = newSystem ?? s.stream.system;
    Object.assign(s.stream, { system, timeline: 1, end: 100n });
    s.stream.seen.clear();
    s.a.generation = 1;
    for (const one of servers) one.system = system;
    adopt(before.session["~parts"].scope.client, system);
    return { s, ...before };
  }

  /** When the topology follows is tested with its rules. */
  function adopt(client: ClientState, system: string): void {
    const before: Topology = client.topology;
    const members = before.members.map((m) => {
      const isPrimary = m.role === "primary";
      return { ...m, system, timeline: 1, generation: isPrimary ? 1 : undefined, claim: undefined };
    });
    client.topology = { ...before, epoch: 1, system, members };
    for (const member of members) {
      Object.assign(client.endpoints.get(member.endpoint.id) ?? {}, { member });
    }
    followTopology(client, generationOf(before));
  }

  test("a bookmark of the former cluster is rejected with the reason", async () => {
    const { s, bookmark } = await replaced();
    const error = await errorOf(s, s.db.session({ bookmark }).query("select 1"));
    expect(error.code).toBe("BOOKMARK");
    expect(error.message).toContain(
      newSystem
        ? "is from the former cluster"
        : "is from timeline 3, but the primary is an earlier one",
    );
  });

  test("an open session keeps working, and reads from a replica only once it has caught up", async () => {
    const { s, session } = await replaced();
    expect(await servedBy(s, session)).toBe("a");
    const { bookmark } = await write(s, session);
    for (const one of [session, s.db.session({ bookmark })]) {
      expect(await servedBy(s, one)).toBe("a");
    }
    for (const one of [s.b, s.c]) s.stream.seen.set(one, s.stream.end);
    await s.clock.advance(150);
    expect(await servedBy(s, session)).not.toBe("a");
    expect(await s.clock.runUntil(session.checkWrites())).toBe(state);
  });
});
