import { describe, expect, test } from "vitest";
import type {
  ScriptedConnection,
  ScriptedConnector,
} from "../../../../adapters/connectors/scripted/mod.ts";
import { caught, soloStage, type Stage, stage, told } from "../../../support/stage/mod.ts";
import type { Holdfast } from "../../../../src/holdfast.ts";
import type { Backend } from "../../../../src/ports/connector.ts";

/** The server's side of a scripted connection: idle while `idle` has it. */
class Process implements Backend {
  received = 0;
  readonly #server: Server;

  constructor(server: Server) {
    this.#server = server;
  }

  idleAmong(others: readonly Backend[]): Promise<readonly Backend[]> {
    this.#server.asked.push(others.length);
    return Promise.resolve(others.filter((one) => this.#server.idle.has(one)));
  }
}

interface Server {
  readonly idle: Set<Backend>;
  /** About how many each question was. */
  readonly asked: number[];
  readonly open: (ScriptedConnection & { readonly backend: Process })[];
  /** Forgets all lines there are, as a firewall does: nothing arrives, and nothing is refused. */
  forget(): void;
}

function withProcesses(connector: ScriptedConnector): Server {
  const server: Server = {
    idle: new Set(),
    asked: [],
    open: [],
    forget(): void {
      for (const connection of server.open) {
        connection.deaf = true;
        server.idle.add(connection.backend);
      }
    },
  };
  const connect = connector.connect.bind(connector);
  connector.connect = async (options): Promise<ScriptedConnection> => {
    const connection = Object.assign(await connect(options), { backend: new Process(server) });
    server.open.push(connection as (typeof server.open)[number]);
    return connection;
  };
  return server;
}

const OPTIONS = { probe: { intervalMs: 0, timeoutMs: 1_000, doubtAfterMs: 1_000 } } as const;

/** As many connections as calls, all used a moment ago. */
async function warm(s: Pick<Stage, "db" | "clock">, count: number): Promise<void> {
  const calls = Array.from({ length: count }, () => s.db.query("select 1"));
  await s.clock.runUntil(Promise.all(calls));
}

describe("silently dropped connections to a healthy endpoint", () => {
  test("are closed within about two seconds, and their reads are retried", async () => {
    const s = soloStage(OPTIONS);
    const server = withProcesses(s.a);
    // Twice, or half of all calls would have failed, which opens the circuit.
    await warm(s, 8);
    await warm(s, 8);
    expect(server.open).toHaveLength(8);
    server.forget();
    const startedAt = s.clock.now();
    const answers = await s.clock.runUntil(
      Promise.all(Array.from({ length: 8 }, () => s.db.query("select 2"))),
    );
    expect(s.clock.now() - startedAt).toBeLessThan(2_500);
    expect(Math.max(...answers.map(({ attempts }) => attempts))).toBe(2);
    expect(told(s, "circuit")).toEqual([]);
    // One question for all, and one more to be sure.
    expect(server.asked.length).toBe(2);
    await s.clock.runUntil(s.db.close());
  });

  test("hold up one write until its deadline, and the idle ones are replaced", async () => {
    const s = soloStage(OPTIONS);
    const server = withProcesses(s.a);
    await warm(s, 4);
    server.forget();
    const write = () => s.db.execute("insert into t values (1)");
    const first = caught(write());
    await s.clock.advance(5_000);
    await s.clock.runUntil(write());
    expect(await s.clock.runUntil(first)).toMatchObject({ kind: "timeout", executed: "unknown" });
  });

  test("make a transaction begin on another connection", async () => {
    const s = soloStage(OPTIONS);
    const server = withProcesses(s.a);
    await warm(s, 1);
    server.forget();
    await s.clock.runUntil(s.db.transaction((tx) => tx.query("insert into t values (1)")));
    expect(s.a.statements.at(-1)).toBe("commit");
  });

  test("are detected while other connections still work", async () => {
    const s = soloStage(OPTIONS);
    const server = withProcesses(s.a);
    await warm(s, 2);
    const [line] = server.open;
    if (line === undefined) throw new Error("There is none");
    line.deaf = true;
    server.idle.add(line.backend);
    const startedAt = s.clock.now();
    const both = Promise.all([s.db.query("select 2"), s.db.query("select 2")]);
    const others = (async () => {
      for (let n = 0; n < 40; n++) {
        await s.db.query("select 3");
        await new Promise<void>((resolve) => void s.clock.after(50, resolve));
      }
    })();
    await s.clock.runUntil(both);
    expect(s.clock.now() - startedAt).toBeLessThan(2_500);
    await s.clock.runUntil(others);
    await s.clock.runUntil(s.db.close());
  });
});

test("checks for dropped connections on a full pool open at most two connections in 10 s", async () => {
  const connectsOf = async (canTell: boolean): Promise<number> => {
    const s = soloStage({ ...OPTIONS, pool: { max: 4 } });
    if (canTell) withProcesses(s.a);
    await warm(s, 4);
    s.a.latencyMs = 1_500;
    const calls: Promise<unknown>[] = [];
    for (let n = 0; n < 60; n++) {
      calls.push(s.db.query("select slow"));
      await s.clock.advance(400);
    }
    await s.clock.runUntil(Promise.all(calls));
    await s.clock.runUntil(s.db.close());
    return s.a.connects;
  };
  // The load lasts for less than thirty seconds, and opens some of its own accord.
  expect(await connectsOf(true) - await connectsOf(false)).toBeLessThanOrEqual(3 * 2);
});

describe("a silent connection is kept", () => {
  test("while its backend is active, with checks at growing intervals", async () => {
    const s = soloStage(OPTIONS);
    const server = withProcesses(s.a);
    await warm(s, 1);
    s.a.latencyMs = 25_000;
    const slow = s.db.query("select slow");
    await s.clock.advance(10);
    s.a.latencyMs = 1;
    expect((await s.clock.runUntil(slow)).attempts).toBe(1);
    expect(server.asked.length).toBeGreaterThan(2);
    expect(server.asked.length).toBeLessThan(10);
    await s.clock.runUntil(s.db.close());
  });

  test("while its result is still arriving, although the backend is idle", async () => {
    const s = soloStage(OPTIONS);
    const server = withProcesses(s.a);
    await warm(s, 1);
    s.a.latencyMs = 20_000;
    const slow = s.db.query("select large");
    const [line] = server.open;
    if (line === undefined) throw new Error("There is none");
    server.idle.add(line.backend);
    const arrives = (): void => {
      line.backend.received++;
      if (s.clock.now() < 20_000) s.clock.after(200, arrives);
    };
    arrives();
    await s.clock.advance(10);
    s.a.latencyMs = 1;
    expect((await s.clock.runUntil(slow)).attempts).toBe(1);
    await s.clock.runUntil(s.db.close());
  });

  test("while a large statement may still be on its way to the server", async () => {
    const s = soloStage(OPTIONS);
    const server = withProcesses(s.a);
    await warm(s, 1);
    s.a.latencyMs = 15_000;
    const large = s.db.execute("insert into t values ($1)", ["x".repeat(3_000_000)]);
    server.idle.add(server.open[0]!.backend);
    await s.clock.advance(10);
    s.a.latencyMs = 1;
    expect((await s.clock.runUntil(large)).attempts).toBe(1);
    await s.clock.runUntil(s.db.close());
  });

  test("if the connector cannot inspect the backend's activity", async () => {
    const s = stage(OPTIONS);
    s.a.latencyMs = 20_000;
    const slow = s.db.execute("insert into t values (1)");
    await s.clock.advance(10);
    s.a.latencyMs = 1;
    expect((await s.clock.runUntil(slow)).attempts).toBe(1);
    await s.clock.runUntil(s.db.close());
  });
});

describe("a statement that the network delays for 10 s", () => {
  function delaying(word: string): Omit<Stage, "b" | "c"> & { server: Server; sent(): number } {
    const s = soloStage(OPTIONS);
    const server = withProcesses(s.a);
    const usual = s.a.answer;
    s.a.answer = (text, params) => {
      for (const { backend } of server.open) server.idle.add(backend);
      if (text.includes(word)) s.a.latencyMs = 10_000;
      s.clock.after(0, () => s.a.latencyMs = 1);
      return usual(text, params);
    };
    return {
      ...s,
      server,
      sent: () => s.a.statements.filter((text) => text.includes(word)).length,
    };
  }

  test.each<[string, string, (db: Holdfast) => Promise<unknown>]>([
    ["a write", "insert", (db) => db.query("insert into t values (1)")],
    [
      "a read in a transaction",
      "select",
      (db) => db.transaction((tx) => tx.query("select 1"), { attempts: 3 }),
    ],
    ["a commit", "commit", (db) => db.transaction((tx) => tx.query("delete from t"))],
    [
      "a read with a large parameter",
      "select",
      (db) => db.query("select $1", ["x".repeat(50_000)]),
    ],
    [
      "a read on a used reserved connection",
      "select 2",
      (db) => db.reserve((one) => one.query("select 1").then(() => one.query("select 2"))),
    ],
  ])("is sent once: %s", async (_, word, call) => {
    const s = delaying(word);
    await s.clock.runUntil(call(s.db));
    expect(s.sent()).toBe(1);
  });

  test("is sent once: a read whose result has begun to arrive", async () => {
    const s = delaying("select");
    s.clock.after(1_200, () => s.server.open[0]!.backend.received++);
    expect((await s.clock.runUntil(s.db.query("select 1"))).attempts).toBe(1);
  });

  test("is given up once at most: any other read", async () => {
    const s = delaying("select");
    expect((await s.clock.runUntil(s.db.query("select 1"))).attempts).toBe(2);
  });
});
