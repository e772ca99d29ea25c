import { expect, test } from "vitest";
import { parse } from "./args.ts";
import { EVENT_NAMES } from "./events.ts";
import { contestantsOf, WAY_NAMES } from "./ways.ts";

test("without options, all events and all ways to connect are selected", () => {
  expect(parse([])).toMatchObject({ events: EVENT_NAMES, ways: WAY_NAMES, update: false });
});

test("--event and --way select a subset", () => {
  expect(parse(["--event", "etcd", "--event", "kill", "--way", "haproxy"]))
    .toMatchObject({ events: ["kill", "etcd"], ways: ["haproxy"] });
});

test("an unknown name is rejected with a list of the allowed names", () => {
  expect(parse(["--way", "pgpool"]))
    .toBe('--way is "pgpool", but must be one of nodes, url, haproxy, pgbouncer');
});

test("--update is rejected for a partial run", () => {
  expect(parse(["--update", "--event", "kill"])).toContain("whole table");
});

test("--default-timing takes --update, but no selection", () => {
  expect(parse(["--default-timing", "--update"])).toMatchObject({
    defaultTiming: true,
    update: true,
  });
  expect(parse(["--default-timing", "--way", "url"])).toContain("leave out");
});

test("a selected way includes the bare drivers that it is compared with", () => {
  expect(contestantsOf(["nodes"])).toEqual([
    { way: "nodes", driver: "holdfast" },
    { way: "url", driver: "postgres.js" },
  ]);
});
