/** The server's bytes are input: however they are cut, truncated or changed, a statement gets its rows or a `Failure`. */

import { Buffer } from "node:buffer";
import { EventEmitter } from "node:events";
import type { Socket } from "node:net";
import * as fc from "fast-check";
import { expect, test } from "vitest";
import { Refusals } from "../../../../../adapters/shared/postgres/admin/refusals.ts";
import { Lags } from "../../../../../adapters/shared/postgres/admin/replication-lag.ts";
import { readOptions } from "../../../../../adapters/shared/postgres/config/options.ts";
import { Descriptions } from "../../../../../adapters/connectors/postgres/connection/statements/descriptions.ts";
import { PostgresConnection } from "../../../../../adapters/connectors/postgres/connector/postgres-connection.ts";
import { RecentReport } from "../../../../../adapters/connectors/postgres/connector/recent-report.ts";
import { UserDefinedTypes } from "../../../../../adapters/shared/postgres/types/user-defined-types.ts";
import { Failure } from "../../../../../src/model/failure.ts";
import { frame, int, nul, PROOF, report, WELCOME } from "../../../connectors/postgres/messages.ts";

const short = (value: number): Buffer => int(value).subarray(2);
const column = (name: string, type: number): Buffer =>
  Buffer.concat([nul(name), Buffer.alloc(6), int(type), Buffer.alloc(8)]);
const row = (...values: (string | null)[]): Buffer =>
  frame(
    "D",
    Buffer.concat([
      short(values.length),
      ...values.flatMap((value) =>
        value === null ? [int(-1)] : [int(Buffer.byteLength(value)), Buffer.from(value)]
      ),
    ]),
  );

const DESCRIBED = Buffer.concat([
  frame("1"),
  frame("t", short(0)),
  frame("T", Buffer.concat([short(3), column("n", 23), column("s", 25), column("a", 1007)])),
]);
const RESULT = Buffer.concat([
  frame("2"),
  row("-12", "é😀", "{1,NULL}"),
  report("N", { V: "NOTICE", C: "00000", M: "hear" }),
  frame("S", Buffer.concat([nul("TimeZone"), nul("UTC")])),
  frame("A", Buffer.concat([int(7), nul("channel"), nul("")])),
  row("0", null, "{}"),
  frame("C", nul("SELECT 2")),
  frame("Z", Buffer.from("I")),
]);
const ROWS = [{ n: -12, s: "é😀", a: [1, null] }, { n: 0, s: null, a: [] }];
/** A login, then a statement's first run, the one that prepares it, and a prepared one. */
const TURNS = [
  WELCOME,
  PROOF,
  Buffer.concat([DESCRIBED, RESULT]),
  Buffer.concat([DESCRIBED, RESULT]),
  RESULT,
];
const SIZE = Buffer.concat(TURNS).length;

/** Plays one turn for each write, in pieces, and closes after a turn that leaves the client waiting. */
async function play(turns: readonly Buffer[], cuts: readonly number[] = []): Promise<unknown[]> {
  const left = [...turns];
  const socket = Object.assign(new EventEmitter(), {
    destroy: () => {},
    write: () =>
      setImmediate(() => {
        const bytes = left.shift() ?? Buffer.alloc(0);
        const waiting = left.length;
        for (let at = 0, i = 0; at < bytes.length; i++) {
          socket.emit("data", bytes.subarray(at, at += cuts[i] ?? SIZE));
        }
        setImmediate(() => setImmediate(() => left.length === waiting && socket.emit("close")));
      }),
  });
  const connection = new PostgresConnection({
    target: readOptions("postgres://u@localhost/d").target,
    socket: socket as unknown as Socket,
    account: { user: "u", password: "", database: "d" },
    interrupt: () => Promise.resolve(),
    cancel: () => {},
    lags: new Lags(),
    refusals: new Refusals(),
    descriptions: new Descriptions(),
    ownTypes: new UserDefinedTypes(),
    recentReport: new RecentReport(),
    lastLogin: {},
  });
  const outcomes: unknown[] = [];
  try {
    await connection.login();
    for (let run = 0; run < 3; run++) {
      outcomes.push((await connection.run("select", [], { prepare: true })).rows);
    }
  } catch (error) {
    outcomes.push(error);
  }
  connection.destroy();
  return outcomes;
}

/** The turns after a change to the stream as a whole. */
function changed(change: (stream: Buffer) => Buffer): Buffer[] {
  const stream = change(Buffer.concat(TURNS));
  let at = 0;
  return TURNS.map(({ length }) => stream.subarray(at, at += length));
}

test("the rows are the same however the stream is split into chunks", async () => {
  expect(await play(TURNS, Array(SIZE).fill(1))).toEqual([ROWS, ROWS, ROWS]);
  await fc.assert(fc.property(fc.array(fc.integer({ min: 1, max: 60 })), async (cuts) => {
    expect(await play(TURNS, cuts)).toEqual([ROWS, ROWS, ROWS]);
  }));
});

test("a stream truncated at any byte gives complete results, then CONNECTION_CLOSED", async () => {
  for (let size = 0; size < SIZE; size++) {
    const outcomes = await play(changed((stream) => stream.subarray(0, size)));
    expect(outcomes.pop()).toMatchObject({ code: "CONNECTION_CLOSED", connection: "broken" });
    expect(outcomes).toEqual(outcomes.map(() => ROWS));
  }
});

test("a stream with corrupted bytes, message types or lengths gives rows or a Failure", async () => {
  const patch = fc.oneof(
    fc.uint8Array({ minLength: 1, maxLength: 4 }),
    fc.constantFrom(..."RKSZENATDCIs123tnGHW".split("")).map((type) => Buffer.from(type)),
    fc.constantFrom(0, 3, -1, -2, 0xffff, 0x3fffffff, 0x7fffffff).map(int),
  );
  const patches = fc.array(fc.tuple(fc.nat(SIZE - 4), patch), { minLength: 1, maxLength: 3 });
  await fc.assert(
    fc.property(patches, async (all) => {
      const outcomes = await play(changed((stream) => {
        for (const [at, bytes] of all) stream.set(bytes, at);
        return stream;
      }));
      for (const one of outcomes) expect(Array.isArray(one) || one instanceof Failure).toBe(true);
    }),
    { numRuns: 3_000 },
  );
});

test.each([2, 3, 4])(
  "a value longer than its row is a PROTOCOL error in response %i",
  async (turn) => {
    const turns = TURNS.map((bytes) => Buffer.from(bytes));
    const bytes = turns[turn] as Buffer;
    bytes.writeInt32BE(0x7fffffff, bytes.indexOf("-12") - 4);
    expect((await play(turns)).at(-1)).toMatchObject({ code: "PROTOCOL", connection: "broken" });
  },
);

test("a login message with a declared length over 1 MB is a PROTOCOL error at once", async () => {
  const outcomes = await play([Buffer.concat([Buffer.from("R"), int(2_000_000)])]);
  expect(outcomes).toMatchObject([{ code: "PROTOCOL", phase: "connecting" }]);
});
