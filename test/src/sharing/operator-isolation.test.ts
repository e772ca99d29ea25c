/** What a person holds here, and what one holds for all; endpoints that are taken out for all. */

import { describe, expect, it } from "vitest";
import { memoryStore } from "../../../adapters/stores/memory/mod.ts";
import { MAX_ENDPOINTS } from "../../../src/sharing/rules/state.ts";
import type { IsolationCommand } from "../../../src/sharing/operator-isolation.ts";
import { UsageError } from "../../../src/errors.ts";
import { createHoldfastOn } from "../../../src/entries/create-holdfast.ts";
import type { Holdfast } from "../../../src/holdfast.ts";
import type { Command } from "../../../src/model/shared-state.ts";
import { virtualRuntime } from "../../support/virtual.ts";
import { read, type SharedStage, sharedStage } from "../../support/stage/shared.ts";

function circuitOf(db: Holdfast, id: string): string | undefined {
  return db.stats().endpoints.find((one) => one.id === id)?.circuit;
}

async function commanded(stage: SharedStage, db: Holdfast, command: Command): Promise<void> {
  await stage.store.command(command);
  await stage.clock.advance(11_000);
  await read(stage, db);
  await stage.clock.advance(100);
}

describe("local and shared isolation", () => {
  it("a local isolation added after a shared isolation survives the shared release", async () => {
    const stage = sharedStage();
    const db = stage.isolate();
    await read(stage, db);
    await commanded(stage, db, { type: "isolate", endpoint: "b" });
    db.isolate("b");
    await commanded(stage, db, { type: "release", endpoint: "b" });
    expect(circuitOf(db, "b")).toBe("isolated");
    db.release("b");
    expect(circuitOf(db, "b")).toBe("closed");
  });

  it("a local isolation added before a shared isolation survives the shared release", async () => {
    const stage = sharedStage();
    const db = stage.isolate();
    await read(stage, db);
    db.isolate("b");
    await commanded(stage, db, { type: "isolate", endpoint: "b" });
    await commanded(stage, db, { type: "release", endpoint: "b" });
    expect(circuitOf(db, "b")).toBe("isolated");
  });

  it("release() of a shared isolation throws with a pointer to db.command()", async () => {
    const stage = sharedStage();
    const db = stage.isolate();
    await read(stage, db);
    await commanded(stage, db, { type: "isolate", endpoint: "b" });
    expect(() => db.release("b")).toThrow(UsageError);
    expect(() => db.release("b")).toThrow(/isolated in all processes.*db\.command/s);
    expect(circuitOf(db, "b")).toBe("isolated");
  });

  it("a shared isolation survives removing and adding the endpoint locally", async () => {
    const stage = sharedStage();
    const db = stage.isolate();
    await read(stage, db);
    await commanded(stage, db, { type: "isolate", endpoint: "b" });
    await stage.clock.runUntil(db.removeEndpoint("b"));
    db.addEndpoint({ id: "b", role: "replica", connector: stage.b });
    for (let i = 0; i < 9; i++) expect(await read(stage, db)).toBe("c");
    expect(circuitOf(db, "b")).toBe("isolated");
  });

  it("a shared isolation persists while the store is unavailable", async () => {
    const stage = sharedStage();
    const db = stage.isolate();
    await read(stage, db);
    await commanded(stage, db, { type: "isolate", endpoint: "b" });
    stage.store.mood = "refuses";
    for (let hour = 0; hour < 24; hour++) {
      await stage.clock.advance(3_600_000);
      for (let i = 0; i < 4; i++) expect(await read(stage, db)).toBe("c");
    }
    expect(circuitOf(db, "b")).toBe("isolated");
  });
});

describe("db.command()", () => {
  const isolateB = { type: "isolate", endpoint: "b" } as const;
  const releaseB = { type: "release", endpoint: "b" } as const;

  async function both(stage: SharedStage): Promise<readonly [Holdfast, Holdfast]> {
    const [one, other] = [stage.isolate(), stage.isolate()];
    for (const db of [one, other]) await read(stage, db);
    return [one, other];
  }

  async function synced(stage: SharedStage, db: Holdfast): Promise<void> {
    await stage.clock.advance(11_000);
    await read(stage, db);
    await stage.clock.advance(100);
  }

  it("isolates locally at once and elsewhere at the next sync; any process can release", async () => {
    const stage = sharedStage();
    const [one, other] = await both(stage);
    expect(await stage.clock.runUntil(one.command(isolateB))).toEqual({ reach: "all" });
    expect(circuitOf(one, "b")).toBe("isolated");
    await synced(stage, other);
    expect(circuitOf(other, "b")).toBe("isolated");
    expect(await stage.clock.runUntil(other.command(releaseB))).toEqual({ reach: "all" });
    expect(circuitOf(other, "b")).toBe("closed");
    await synced(stage, one);
    expect(circuitOf(one, "b")).toBe("closed");
  });

  it.each(["refuses", "hangs", { slowMs: 6_000 }] as const)(
    "changes nothing locally if the store fails (%j), and warns that others may follow",
    async (mood) => {
      const stage = sharedStage();
      const [one] = await both(stage);
      const said = async (command: IsolationCommand): Promise<unknown> => {
        return await stage.clock.runUntil(one.command(command).catch((error: unknown) => error));
      };
      stage.store.mood = mood;
      const unconfirmed = { code: "STORE", executed: "unknown", endpoint: "b" };
      expect(await said(isolateB)).toMatchObject(unconfirmed);
      expect(circuitOf(one, "b")).toBe("closed");
      await stage.clock.advance(10_000);
      stage.store.mood = "well";
      expect(await said(isolateB)).toEqual({ reach: "all" });
      stage.store.mood = mood;
      expect(await said(releaseB)).toMatchObject(unconfirmed);
      expect(circuitOf(one, "b")).toBe("isolated");
      stage.store.mood = "well";
      expect(await said(releaseB)).toEqual({ reach: "all" });
      expect(circuitOf(one, "b")).toBe("closed");
    },
  );

  it("fails without isolating if the store has no room for the endpoint", async () => {
    const stage = sharedStage();
    const db = stage.isolate();
    for (let i = 0; i < MAX_ENDPOINTS; i++) {
      await stage.store.command({ type: "isolate", endpoint: `other${i}` });
    }
    const answer = db.command(isolateB);
    await expect(stage.clock.runUntil(answer)).rejects.toThrow(/does not know endpoint "b"/);
    expect(circuitOf(db, "b")).toBe("closed");
  });

  it("release ends both a local and a shared isolation", async () => {
    const stage = sharedStage();
    const [one] = await both(stage);
    one.isolate("b");
    await stage.clock.runUntil(one.command(isolateB));
    await stage.clock.runUntil(one.command(releaseB));
    expect(circuitOf(one, "b")).toBe("closed");
  });

  it("isolates only in this process if there is no store", async () => {
    const stage = sharedStage({ background: true });
    const { a, b } = stage;
    const alone = createHoldfastOn({ ...virtualRuntime(3), clock: stage.clock }, {
      endpoints: [{ id: "a", role: "primary", connector: a }, { id: "b", connector: b }],
    });
    expect(await alone.command(isolateB)).toEqual({ reach: "process" });
    expect(circuitOf(alone, "b")).toBe("isolated");
    await expect(alone.command({ type: "isolate", endpoint: "z" })).rejects.toThrow(
      /"z".* a, b/,
    );
    const odd = { type: "remove", endpoint: "b" } as unknown as IsolationCommand;
    await expect(alone.command(odd)).rejects.toThrow(UsageError);
    await stage.clock.runUntil(alone.close());
  });
});

describe("an endpoint removed in all processes", () => {
  it("gets no calls or health checks until it is added again", async () => {
    const stage = sharedStage({ background: true });
    const store = memoryStore({ clock: stage.clock });
    const db = stage.isolate({ store });
    await read(stage, db);
    await stage.clock.advance(5_000);
    await store.command({ type: "remove", endpoint: "b" });
    await stage.clock.advance(12_000);
    const { connects } = stage.b;
    stage.b.statements.length = 0;
    for (let i = 0; i < 10; i++) expect(await read(stage, db)).toBe("c");
    await stage.clock.advance(600_000);
    expect(stage.b.connects).toBe(connects);
    expect(stage.b.statements).toEqual([]);
    await store.command({ type: "add", endpoint: "b" });
    await stage.clock.advance(12_000);
    const servers = new Set<string>();
    for (let i = 0; i < 10; i++) servers.add(await read(stage, db));
    expect([...servers]).toContain("b");
    await stage.clock.runUntil(db.close());
  });

  it("gets no connects if it dies afterwards", async () => {
    const stage = sharedStage({ background: true });
    const store = memoryStore({ clock: stage.clock });
    const db = stage.isolate({ store });
    await read(stage, db);
    await stage.clock.advance(5_000);
    await store.command({ type: "remove", endpoint: "b" });
    await stage.clock.advance(12_000);
    stage.b.die();
    const { connects } = stage.b;
    await stage.clock.advance(600_000);
    expect(stage.b.connects).toBe(connects);
    expect(stage.b.open).toBe(0);
  });

  it("stays in use if it is the last endpoint", async () => {
    const stage = sharedStage();
    const db = stage.isolate({ readPreference: "nearest" });
    await read(stage, db);
    for (const endpoint of ["a", "b"]) await stage.store.command({ type: "remove", endpoint });
    await commanded(stage, db, { type: "remove", endpoint: "c" });
    expect(await read(stage, db)).toBe("c");
  });
});
