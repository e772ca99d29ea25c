import { describe, expect, test } from "vitest";
import {
  onCloudflare,
  pooled,
  type PoolNamespace,
} from "../../../../adapters/integrations/cloudflare/mod.ts";
import { callFailure } from "../../../../adapters/integrations/cloudflare/pool/failure.ts";
import {
  isCloneable,
  toCloneable,
} from "../../../../adapters/integrations/cloudflare/pool/cloneable.ts";
import { postgres } from "../../../../adapters/connectors/postgres/mod.ts";
import { classifyFailure } from "../../../../src/outcomes/classify-failure.ts";
import { problemsOf } from "../../../support/problems.ts";

const URL_OF_NOBODY = "postgres://app:secret@db.example/shop";
const by: PoolNamespace = { getByName: () => ({}) };
const LIMIT = { timeoutMs: 1_000 };

describe("pooled()", () => {
  test("accepts valid options and takes its name from the endpoint's id", () => {
    const connector = pooled(postgres(URL_OF_NOBODY), { by });
    expect(connector.problems).toEqual([]);
    expect(connector.servedAs("main").endpoint).toBe("main");
    expect(pooled(postgres(URL_OF_NOBODY), { by, endpoint: "a" }).servedAs("b").endpoint).toBe("a");
  });

  test.each([
    ["by", { by: undefined }],
    ["shards", { by, shards: 0 }],
    ["shards", { by, shards: 101 }],
    ["connections", { by, connections: 7 }],
    ["connections", { by, connections: 1 }],
    ["locationHint", { by, locationHint: 1 }],
    ["endpoint", { by, endpoint: "" }],
    ["shard", { by, shard: 1 }],
  ])("reports an invalid %s as a problem", (path, options) => {
    const { problems } = pooled(postgres(URL_OF_NOBODY), options as never);
    expect(problems.map((problem) => problem.path)).toEqual([path]);
  });

  test("reports the inner connector's problems, or a missing connector", () => {
    expect(pooled(postgres("nonsense"), { by }).problems.length).toBeGreaterThan(0);
    expect(pooled(undefined as never, undefined as never).problems.map(({ path }) => path))
      .toEqual(["", "by"]);
  });

  test("invalid options make the client throw an OptionError without the password", () => {
    const holdfast = onCloudflare(() => ({
      endpoints: [{ id: "a", connector: pooled(postgres(URL_OF_NOBODY), { by, shards: -1 }) }],
    }));
    expect(problemsOf(() => holdfast({}))).toMatchObject([
      { path: "endpoints[0].connector.shards", allowed: expect.stringMatching(/\b1\b.+\b100\b/) },
    ]);
    expect(() => holdfast({})).not.toThrow(/secret/);
  });

  test("two endpoints with the same pool name make the client throw an OptionError", () => {
    const holdfast = onCloudflare(() => ({
      endpoints: [
        { id: "a", connector: pooled(postgres(URL_OF_NOBODY), { by }) },
        { id: "b", connector: pooled(postgres(URL_OF_NOBODY), { by, endpoint: "a" }) },
      ],
    }));
    expect(problemsOf(() => holdfast({}))).toMatchObject([
      { path: "endpoints[1].connector.endpoint", value: '"a"' },
    ]);
  });

  test("defaults to five connections, which leaves one for cancel requests", () => {
    expect(pooled(postgres(URL_OF_NOBODY), { by }).connections).toBe(5);
  });

  test("connect() rejects with POOL_MISBOUND if the endpoint has no name", async () => {
    await expect(pooled(postgres(URL_OF_NOBODY), { by }).connect(LIMIT)).rejects.toMatchObject({
      code: "POOL_MISBOUND",
      phase: "connecting",
      message: expect.stringMatching(/onCloudflare/),
    });
  });

  test("requests the Durable Object with the location hint and with retries disabled", async () => {
    const asked: unknown[] = [];
    const namespace: PoolNamespace = {
      getByName: (...all) => {
        asked.push(all);
        return { look: () => Promise.resolve({ done: { role: "primary" } }) };
      },
    };
    const connector = pooled(postgres(URL_OF_NOBODY), { by: namespace, locationHint: "weur" });
    const connection = await connector.servedAs("main").connect(LIMIT);
    expect(await connection.inspect()).toEqual({ role: "primary" });
    expect(asked).toEqual([
      ["holdfast-pool:main:0", { locationHint: "weur", retry: { maxRetries: 0 } }],
    ]);
  });
});

test("after a Durable Object reset, inspect() is retried and promote() is not", async () => {
  let asked = 0;
  const dies = (): Promise<never> => {
    asked++;
    return Promise.reject(thrown("told to", { durableObjectReset: true }));
  };
  const dying: PoolNamespace = {
    getByName: () => ({
      look: () => {
        if (asked === 0) return dies();
        asked++;
        return Promise.resolve({ done: { role: "primary" } });
      },
      open: () => ({ promote: dies, cut: () => Promise.resolve(), [Symbol.dispose]: () => {} }),
    }),
  };
  const connector = pooled(postgres(URL_OF_NOBODY), { by: dying }).servedAs("main");
  expect(await (await connector.connect(LIMIT)).inspect()).toEqual({ role: "primary" });
  expect(asked).toBe(2);
  await expect((await connector.connect(LIMIT)).promote?.()).rejects.toMatchObject({
    code: "POOL_RESET",
    phase: "sent",
  });
  expect(asked).toBe(3);
});

test("destroy() cancels a pending promotion in the Durable Object", async () => {
  const told: string[] = [];
  const hanging: PoolNamespace = {
    getByName: () => ({
      open: () => ({
        promote: () => new Promise(() => told.push("promote")),
        // An RPC call arrives later, and fails if its stub is disposed by then.
        cut: () => Promise.resolve().then(() => told.push("cut")),
        [Symbol.dispose]: () => told.push("let go"),
      }),
    }),
  };
  const connection = await pooled(postgres(URL_OF_NOBODY), { by: hanging }).servedAs("main")
    .connect(LIMIT);
  const failed = connection.promote?.();
  connection.destroy();
  await expect(failed).rejects.toMatchObject({ code: "CONNECTION_DESTROYED", phase: "sent" });
  await expect.poll(() => told).toEqual(["promote", "cut", "let go"]);
});

/** As the platform throws: an error with signs. */
function thrown(message: string, signs: object = {}): Error {
  return Object.assign(new Error(message), signs);
}

describe("callFailure()", () => {
  const dead = { kind: "disconnected", scope: "endpoint", executed: "unknown" };
  const full = { kind: "exhausted", scope: "client", executed: "no" };
  const wrong = { kind: "misconfigured", scope: "endpoint", executed: "no" };
  const unsent = { kind: "statement", scope: "client", executed: "no" };
  const unread = { kind: "statement", scope: "client", executed: "unknown" };
  test.each([
    ["reset", thrown("told to", { durableObjectReset: true, remote: true }), dead],
    ["lost", thrown("Network connection lost.", { retryable: true }), dead],
    ["out of memory", thrown("Durable Object exceeded its memory limit and was reset."), dead],
    ["a thrown string", "gone", dead],
    ["overloaded", thrown("Durable Object is overloaded.", { overloaded: true }), full],
    [
      "out of memory, which counts as overloaded",
      thrown("Durable Object's isolate exceeded its memory limit and was reset.", {
        overloaded: true,
        durableObjectReset: true,
      }),
      dead,
    ],
    [
      "the overloaded flag with an unknown message",
      thrown("internal error", { overloaded: true }),
      dead,
    ],
    ["no pool", thrown('The RPC receiver does not implement the method "open".'), wrong],
    ["an unserialisable parameter", thrown('Could not serialize object of type "Foo".'), unsent],
    ["an unserialisable result", thrown("Could not serialize object.", { remote: true }), unread],
  ])("classifies %s", (_, error, outcome) => {
    expect(classifyFailure(callFailure(error), "postgres")).toEqual(outcome);
  });

  test("hides the message of an error thrown inside the Durable Object", () => {
    const failure = callFailure(thrown(URL_OF_NOBODY, { remote: true }));
    expect(failure.message).not.toContain("secret");
  });
});

test("isCloneable() is false for functions at any depth, symbols and circular values", () => {
  const round: unknown[] = [];
  round.push(round);
  expect([() => 1, [() => 1], [{ a: { toJSON: () => 1 } }], Symbol("s"), round].map((value) => {
    return isCloneable(value);
  })).toEqual([false, false, false, false, false]);
  const fine = [1, "a", null, undefined, 1n, new Date(), new Uint8Array(9), [[1]], {
    a: { b: [] },
  }];
  expect(fine.map((value) => isCloneable(value))).toEqual(fine.map(() => true));
});

test("toCloneable() copies null-prototype objects and buffer views, and keeps other values", () => {
  const bare: unknown = Object.assign(Object.create(null), { a: 1 });
  const part = new Uint8Array(new ArrayBuffer(1_000), 10, 2);
  const url = new URL("http://place");
  const sent = toCloneable([bare, { in: [bare, part] }, url, part]) as [
    object,
    object,
    URL,
    Uint8Array,
  ];
  expect(sent).toEqual([{ a: 1 }, { in: [{ a: 1 }, part] }, url, part]);
  expect(Object.getPrototypeOf(sent[0])).toBe(Object.prototype);
  expect(sent[2]).toBe(url);
  expect(sent[3].buffer.byteLength).toBe(2);
});

test("isCloneable() visits a shared reference only once", () => {
  let looks = 0;
  let shared: unknown = {
    get once(): number {
      return ++looks;
    },
  };
  for (let i = 0; i < 90; i++) shared = [shared, shared];
  expect(isCloneable(shared)).toBe(true);
  expect(looks).toBe(1);
});
