/** A function that reads its credentials from the request's `AsyncLocalStorage`, on virtual time. */

import { AsyncLocalStorage } from "node:async_hooks";
import { describe, expect, test } from "vitest";
import type { ScriptedConnector } from "../../../adapters/connectors/scripted/mod.ts";
import { credentialsFailure } from "../../../adapters/shared/postgres/protocol/failure.ts";
import { webRuntime } from "../../../adapters/shared/runtimes/web.ts";
import { createHoldfastOn } from "../../../src/entries/create-holdfast.ts";
import type { Holdfast } from "../../../src/holdfast.ts";
import type { HoldfastEvent } from "../../../src/model/event.ts";
import type { HoldfastOptions } from "../../../src/options/types.ts";
import type { Connector } from "../../../src/ports/connector.ts";
import type { Runtime, Timer } from "../../../src/ports/runtime.ts";
import { caught, failure, server } from "../../support/stage/mod.ts";
import { StagedStore } from "../../support/stage/shared.ts";
import { VirtualClock, virtualRuntime } from "../../support/virtual.ts";

const request = new AsyncLocalStorage<{ readonly user: string; readonly password: string }>();
const WRITE = "insert into t values (1)";
const ON_REPLICA = { readPreference: "secondaryPreferred" } as const;

/** Its timers inherit the asynchronous context, as real ones do. */
class InheritingClock extends VirtualClock {
  override after(delayMs: number, wake: () => void): Timer {
    return super.after(delayMs, AsyncLocalStorage.bind(wake));
  }
}

type Outside = "throws" | "returns undefined";

/** A primary `a` and a replica `b`, which accept the password "secret". */
class Place {
  readonly clock = new InheritingClock();
  readonly a = server(this.clock, "primary");
  readonly b = server(this.clock, "replica");
  readonly events: HoldfastEvent[] = [];
  /** Who has tried to log in at a server. */
  readonly logins: (string | undefined)[] = [];
  #clients = 0;
  readonly #outside: Outside;

  constructor(outside: Outside) {
    this.#outside = outside;
  }

  client(ids: readonly ("a" | "b")[], options: Partial<HoldfastOptions> = {}): Holdfast {
    const runtime: Runtime = {
      ...virtualRuntime(++this.#clients, this.clock),
      outsideRequest: webRuntime.outsideRequest!,
      ...webRuntime.captureContext && { captureContext: webRuntime.captureContext },
    };
    return createHoldfastOn(runtime, {
      endpoints: ids.map((id) => ({ id, connector: this.#connectorTo(this[id]) })),
      observer: (event) => this.events.push(event),
      warnings: false,
      ...options,
    });
  }

  as<T>(user: string, call: () => Promise<T>, password = "secret"): Promise<T> {
    return this.clock.runUntil(request.run({ user, password }, call));
  }

  #connectorTo(target: ScriptedConnector): Connector {
    const connect: Connector["connect"] = async (options) => {
      const login = request.getStore();
      if (!login && this.#outside === "throws") throw credentialsFailure(new Error("no request"));
      this.logins.push(login?.user);
      const connection = await target.connect(options);
      if (login?.password === "secret") return connection;
      connection.destroy();
      throw failure({ origin: "server", phase: "connecting", code: "28P01" });
    };
    const { name, dialect, transport, transactions } = target;
    return { name, dialect, transport, transactions, mayNeedCaller: true, connect };
  }
}

/** Kills the server, and lets calls fail until it is down. */
async function takeDown(place: Place, db: Holdfast): Promise<void> {
  place.a.die();
  await place.as("alice", () => caught(db.query(WRITE, [], { timeoutMs: 3_000 })));
  await place.clock.advance(1_000);
}

describe.each<Outside>(["throws", "returns undefined"])("outside a request it %s", (outside) => {
  test("a call that waits through a restart succeeds", async () => {
    const place = new Place(outside), db = place.client(["a"]);
    await place.as("alice", () => db.query(WRITE));
    place.a.die();
    place.clock.after(2_000, () => place.a.revive());
    await place.as("bob", () => db.query(WRITE));
    expect(place.clock.now()).toBeLessThan(2_500);
  });

  describe.each([{}, { buffer: { windowMs: 0 } }])("with %j", (options) => {
    test.each([0, 2_000, 60_000, 3_600_000])(
      "the first call after %i ms more of an outage succeeds, with its own login",
      async (outageMs) => {
        const place = new Place(outside), db = place.client(["a"], options);
        await place.as("alice", () => db.query(WRITE));
        await takeDown(place, db);
        await place.clock.advance(outageMs);
        place.a.revive();
        place.logins.length = 0;
        await place.clock.advance(Math.max(1_000, Math.min(outageMs, 70_000)));
        await place.as("bob", () => db.query(WRITE));
        expect(place.logins).not.toContain("alice");
        await place.clock.advance(15_000);
        expect(db.stats().endpoints[0]).toMatchObject({ health: "alive", circuit: "closed" });
      },
    );
  });

  test("an idle client finds no outage, logs in rarely, and reports none to its store", async () => {
    const place = new Place(outside), store = new StagedStore(place.clock);
    const db = place.client(["a", "b"], { store, pool: { min: 2 } });
    await place.as("alice", () => db.query(WRITE));
    await place.clock.advance(1_000);
    place.a.cut();
    place.b.cut();
    place.logins.length = 0;
    await place.clock.advance(120_000);
    expect(place.events.filter(({ type }) => /^(health|circuit|alert)$/.test(type))).toEqual([]);
    const reports = store.reports.flatMap(({ endpoints }) => endpoints);
    expect(reports.filter((one) => one.saw === "down" || one.silent)).toEqual([]);
    expect(place.logins).not.toContain("alice");
    expect(place.logins.length).toBeLessThanOrEqual(30);
    for (const { health, pool } of db.stats().endpoints) {
      expect([health, pool.refused]).toEqual(["alive", undefined]);
    }
    await place.as("bob", () => db.query(WRITE));
  });

  test.each([1, 2, 3, 5])(
    "a restarted replica gets its reads back in %i clients",
    async (count) => {
      const place = new Place(outside), store = new StagedStore(place.clock);
      const all = Array.from(
        { length: count },
        () => place.client(["a", "b"], count > 1 ? { store } : {}),
      );
      const readFor = async (seconds: number): Promise<string[]> => {
        let last: string[] = [];
        for (let left = seconds; left > 0; left--) {
          last = [];
          for (const db of all) {
            last.push(
              (await place.as("alice", () => db.query("select 1", [], ON_REPLICA))).servedBy,
            );
          }
          await place.clock.advance(1_000);
        }
        return last;
      };
      expect(await readFor(3)).toEqual(all.map(() => "b"));
      place.b.die();
      expect(await readFor(30)).toEqual(all.map(() => "a"));
      place.b.revive();
      expect(await readFor(45)).toEqual(all.map(() => "b"));
    },
  );

  test("a write follows a failover", async () => {
    const place = new Place(outside), db = place.client(["a", "b"]);
    await place.as("alice", () => db.query(WRITE));
    place.a.die();
    place.b.die();
    place.clock.after(2_000, () => {
      Object.assign(place.b, { role: "primary", generation: 2 }).revive();
    });
    expect((await place.as("bob", () => db.query(WRITE))).servedBy).toBe("b");
  });

  test("a caller that waits for a connection logs in itself, whatever has made room", async () => {
    const place = new Place(outside), db = place.client(["a"], { pool: { max: 1 } });
    const reserved = await place.as("alice", () => db.reserve());
    await place.as("alice", () => reserved.query("select 1"));
    const waiting = request.run({ user: "bob", password: "secret" }, () => db.query(WRITE));
    await place.clock.advance(50);
    place.logins.length = 0;
    place.a.cut();
    await place.clock.runUntil(Promise.all([reserved.release(), waiting]));
    expect(place.logins.filter((user) => user !== undefined)).toEqual(["bob"]);
    expect(place.events.filter(({ type }) => type === "retry")).toEqual([]);
  });

  test("a server that is really down is found down, and waiting calls share their logins", async () => {
    const place = new Place(outside), db = place.client(["a"]);
    await place.as("alice", () => db.query(WRITE));
    await takeDown(place, db);
    place.logins.length = 0;
    const write = () => caught(db.query(WRITE, [], { timeoutMs: 3_000 }));
    await place.as("bob", () => Promise.all(Array.from({ length: 50 }, write)));
    expect(db.stats().endpoints[0]?.health).toBe("down");
    // One for each round of 100 ms, and the monitor's.
    expect(place.logins.length).toBeLessThanOrEqual(45);
  });

  test("a wrong password fails its call at once, and shows in the statistics", async () => {
    const place = new Place(outside), db = place.client(["a"]);
    const error = await place.as("alice", () => caught(db.query(WRITE)), "wrong");
    expect(error).toMatchObject({ kind: "misconfigured", sqlState: "28P01" });
    expect(place.clock.now()).toBeLessThan(100);
    await place.clock.advance(60_000);
    expect(db.stats().endpoints[0]).toMatchObject({ health: "down", loginError: "28P01" });
  });
});

test("a call without credentials fails, and keeps no other from logging in", async () => {
  const place = new Place("throws"), db = place.client(["a"]);
  await place.as("alice", () => db.query(WRITE));
  place.a.cut();
  await place.clock.runUntil(caught(db.query(WRITE, [], { timeoutMs: 3_000 })));
  const first = db.query(WRITE).catch(() => {});
  await place.clock.advance(500);
  const result = await place.as("bob", () => db.query(WRITE, [], { timeoutMs: 2_000 }));
  expect(result.servedBy).toBe("a");
  await place.clock.runUntil(first);
});
