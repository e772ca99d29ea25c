import { expect, test } from "vitest";
import { parse } from "./args.ts";
import { EVENT_NAMES } from "./events.ts";
import { contestantsOf, WAY_NAMES } from "./ways.ts";

test("without options, every event is played on every way", () => {
  expect(parse([])).toMatchObject({ events: EVENT_NAMES, ways: WAY_NAMES, update: false });
});

test("events and ways can be chosen", () => {
  expect(parse(["--event", "etcd", "--event", "kill", "--way", "haproxy"]))
    .toMatchObject({ events: ["kill", "etcd"], ways: ["haproxy"] });
});

test("an unknown name is refused with the known ones", () => {
  expect(parse(["--way", "pgpool"]))
    .toBe('--way is "pgpool", allowed are nodes, url, haproxy, pgbouncer');
});

test("a part of the table cannot replace the whole in the docs", () => {
  expect(parse(["--update", "--event", "kill"])).toContain("whole table");
});

test("a chosen way brings the bare drivers that it is compared with", () => {
  expect(contestantsOf(["nodes"])).toEqual([
    { way: "nodes", driver: "holdfast" },
    { way: "url", driver: "postgres.js" },
  ]);
});
