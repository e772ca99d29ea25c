/**
 * The judge finds each fault that is planted in a made-up run, and nothing in a good one.
 */

import { describe, expect, test } from "vitest";
import type { Call, Failure, History, Run } from "./history.ts";
import { complaintsOf, judge } from "./judge.ts";
import { DEFAULT_TIMING_PLAN } from "./plans.ts";
import { table } from "./table.ts";
import { timeline } from "./timeline.ts";
import type { Driver, WayName } from "./ways.ts";

const END = 20_000;

/** A write every 200 ms, none in a pause that begins at 1 s. */
function client(way: WayName, driver: Driver, pauseMs: number, ...more: Call[]): History {
  const calls = Array.from({ length: END / 200 }, (_, index) => index * 200)
    .filter((at) => at <= 1_000 || at >= 1_000 + pauseMs)
    .map((at): Call => ({ kind: "write", key: "once", beganAt: at, endedAt: at }));
  return { way, driver, calls: [...calls, ...more], events: [], crashes: [] };
}

/** The key `once` is there once, `twice` twice, `never` not at all. */
function runOf(histories: readonly History[], failedOverAt?: number): Run {
  const rows = new Map([["once", 1], ["twice", 2]]);
  return { event: "kill", beganAt: 0, endedAt: END, failedOverAt, steps: [], histories, rows };
}

function call(kind: Call["kind"], key: string, rest: Partial<Call> = {}): Call {
  return { kind, key, beganAt: 500, endedAt: 600, ...rest };
}

function failing(executed?: string): { failure: Failure } {
  return { failure: { code: "CODE", executed, message: "it failed" } };
}

function complaints(run: Run): readonly string[] {
  return judge(run).flatMap(complaintsOf);
}

const NOT_FOUND = { sighting: { found: false, onReplica: true } };

test("under Patroni's default timing, only the default wait excuses failed calls, and nothing a lost or doubled write", () => {
  const failed = [call("write", "never", failing("no")), call("read", "once", failing("no"))];
  const histories = [
    client("url", "holdfast", 0, ...failed),
    { ...client("url", "holdfast", 0, ...failed), waitsLonger: true },
    client("url", "holdfast", 0, call("write", "never"), call("write", "twice")),
  ];
  const verdicts = judge(runOf(histories, 1_000), DEFAULT_TIMING_PLAN.allowed);
  expect(verdicts.map(({ faults }) => faults)).toEqual([
    [],
    ["failed writes: 1", "failed reads: 1"],
    ["lost writes: 1", "doubled writes: 1"],
  ]);
});

describe("a call", () => {
  const about = (planted: Call, failedOverAt?: number): readonly string[] =>
    complaints(runOf([client("nodes", "holdfast", 0, planted)], failedOverAt));

  test.each<[string, Call]>([
    [
      "a read that finds its row",
      call("read", "once", { sighting: { found: true, onReplica: true } }),
    ],
    ["a read of a row that a failover lost", call("read by bookmark", "never", NOT_FOUND)],
    ["an ambiguous write that ran", call("write", "once", failing("unknown"))],
    ["an ambiguous write that did not run", call("write", "never", failing("unknown"))],
    ["a bookmark that fails", call("bookmark", "once", failing("no"))],
    ["a write that ends just after the run", call("write", "once", { endedAt: END + 100 })],
  ])("is not a fault: %s", (_, planted) => {
    expect(about(planted)).toEqual([]);
  });

  test.each<[string[], Call]>([
    [["stale reads: 1"], call("read", "once", NOT_FOUND)],
    [["stale reads: 1"], call("read by bookmark", "once", NOT_FOUND)],
    [["stale reads: 1"], call("read", "once")],
    [["failed reads: 1"], call("read", "once", failing("unknown"))],
    [["failed reads: 1"], call("read by bookmark", "never", failing("no"))],
    [["failed writes: 1"], call("write", "never", failing("no"))],
    [["failed writes: 1"], call("write", "once", failing("yes"))],
    [["failed writes: 1"], call("write", "never", failing())],
    [
      ["failed writes: 1", "writes that ran though reported as not run: 1"],
      call("write", "once", failing("no")),
    ],
    [["doubled writes: 1"], call("write", "twice")],
    [["doubled writes: 1"], call("write", "twice", failing("unknown"))],
    [["hanging calls: 1"], call("write", "never", { endedAt: undefined })],
    [["hanging calls: 1"], call("read", "once", { endedAt: undefined })],
    [["hanging calls: 1"], call("bookmark", "once", { endedAt: END + 6_000 })],
  ])("is a fault: %j (%#)", (expected, planted) => {
    expect(about(planted)).toEqual(expected);
  });

  test("may lose its write only if the write was acknowledged before a failover", () => {
    const lost = call("write", "never", { endedAt: 5_000 });
    expect(about(lost, 4_500)).toEqual([]);
    expect(about(lost, 3_500)).toEqual(["falsely acknowledged writes: 1"]);
    expect(about(lost)).toEqual(["falsely acknowledged writes: 1"]);
  });
});

test("an uncaught error is a fault", () => {
  const history = { ...client("url", "holdfast", 0), crashes: [{ at: 5, text: "TypeError" }] };
  expect(complaints(runOf([history]))).toEqual(["uncaught errors: 1"]);
});

test("a bare driver's anomalies are counted, but are not faults", () => {
  const [verdict] = judge(runOf([client("haproxy", "pg", END, call("read", "once", NOT_FOUND))]));
  expect(verdict).toMatchObject({ faults: [], slowness: undefined, resumed: false });
  expect(verdict?.counts).toEqual(new Map([["stale reads", 1]]));
});

describe("the pause in writes", () => {
  const bare = [
    client("haproxy", "pg", 9_000),
    client("haproxy", "postgres.js", 5_000),
    client("url", "postgres.js", 2_000),
  ];

  test("may be a second longer than that of the best bare driver connected the same way", () => {
    expect(complaints(runOf([client("haproxy", "holdfast", 6_000), ...bare]))).toEqual([]);
    expect(judge(runOf([client("haproxy", "holdfast", 6_200), ...bare]))[0]).toMatchObject({
      faults: [],
      slowness: "writes paused 6.2 s, with postgres.js 5.0 s",
    });
  });

  test("with one endpoint per node is compared with postgres.js on a multi-host URL", () => {
    const run = runOf([
      client("nodes", "holdfast", 4_000),
      client("url", "holdfast", 400),
      ...bare,
    ]);
    expect(complaints(run)).toEqual(["writes paused 4.0 s, with postgres.js 2.0 s"]);
  });

  test("is not ended by a failed write or by a read", () => {
    const during = { endedAt: 3_000 };
    const calls = [
      call("write", "never", { ...during, ...failing("unknown") }),
      call("read", "never", during),
    ];
    expect(judge(runOf([client("url", "holdfast", 4_000, ...calls)]))[0]?.pauseMs).toBe(4_000);
  });

  test("is a fault if it lasts to the end, even if no bare driver does better", () => {
    const run = runOf([client("url", "holdfast", END), client("url", "postgres.js", END)]);
    expect(complaints(run)).toEqual(["writes did not resume"]);
  });
});

test("the table has a row for each way, and a cell with a fault is bold", () => {
  const ambiguous = call("write", "never", failing("unknown"));
  const stale = call("read", "once", NOT_FOUND);
  const verdicts = judge(runOf([
    client("nodes", "holdfast", 2_000, ambiguous),
    client("haproxy", "holdfast", 3_000, stale),
    client("haproxy", "pg", END, stale, stale),
  ]));
  expect(table([{ event: "kill", verdicts }]).rows).toEqual([
    ["primary killed", "an endpoint for each node", "2.0 s, 1 ambiguous write", "–", "–"],
    ["", "HAProxy's two ports", "**3.0 s, 1 stale read**", "over 19.0 s, 2 stale reads", "–"],
  ]);
});

test("the timeline lists steps, events and errors in time order, and collapses repeats", () => {
  const failures = [1_100, 1_200, 1_300]
    .map((at) => call("write", "never", { beganAt: at, endedAt: at, ...failing("no") }));
  const events = [{ at: 2_500, text: "role" }];
  const history = { ...client("url", "holdfast", 2_000, ...failures), events };
  const run = { ...runOf([history]), steps: [{ at: 1_000, text: "a is killed" }] };
  expect(timeline(history, run).split("\n")).toEqual([
    "   1.000  === a is killed",
    "   1.100  ! failed writes: write, after 0 s, CODE: it failed",
    "   1.300  … 2 more until here",
    "   2.500  role",
    "   3.000  writes resume after 2.0 s",
  ]);
});
