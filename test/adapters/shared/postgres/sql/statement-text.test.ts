/** What the connector reads from a text before it prepares it. */

import { expect, test } from "vitest";
import { factsOf } from "../../../../../adapters/shared/postgres/sql/text-facts.ts";
import { hasTimeLiteral } from "../../../../../adapters/shared/postgres/sql/time-literals.ts";

test.each([
  "'now'",
  "' NOW() '",
  "'today 10:00'",
  "'{Tomorrow}'",
  "'[yesterday,)'",
  `'{"n\\ow"}'`,
  `'(1,no"w")'`,
  "$$now$$",
  "$a$now$a$",
  "E'\\tnow'",
  "E'n\\157w'",
  "U&'n\\006Fw'",
  "U&'nzb006Fw' uescape 'z'",
  "'no'\n'w'",
  "E'it\\'s', 'now'",
  "'it''s', 'now'",
  `1 as "it's", 'now'`,
  "/* /* ' */ \" */ 'now'",
  "-- it's\n'now'",
  "'2026-01-02'",
  "'2026-01-02T10:00:00'",
  "'01/02/2026 10:00+02'",
  "'1/2/26'",
  "'8 Jan 99'",
  "'20260102'",
  "'J2451187'",
  "'10:00'",
  "date 'today'",
  "'01/02/2026'::date",
  "'2026-01-02'::timestamptz",
  "'2026-01-02'::timestamp with time zone",
  "'2026-01-02'::timestamp(3) with time zone",
  "timestamp with time zone '2026-01-02'",
  "'[2026-01-02 10:00+02,2026-01-03)'",
])("hasTimeLiteral() is true for %s", (literal) => {
  expect(hasTimeLiteral(`select ${literal}`)).toBe(true);
});

test.each([
  "now(), current_date, $1",
  "'unknown', 'nowhere', 'market'",
  `1 as "now", 2 as today`,
  "1 -- 'now'",
  "/* 'now' */ 1",
  "'a', now(), 'b'",
  "'2026-01-02T10:00:00.123Z', '2026-01-02 10:00:00+05:30'",
  "'0190a0a0-0000-7000-8000-000000000000'",
  "date '2026-01-02', '2026-01-02 10:00'::timestamp, '2026-01-02'::date",
  "'infinity', 'epoch', '7 days'",
])("hasTimeLiteral() is false for %s", (list) => {
  expect(hasTimeLiteral(`select ${list}`)).toBe(false);
});

test.each([
  "update t\nset role = $1",
  "insert into t values (1) on conflict (id)\ndo update set role = 'a'",
  "select 'x; set role a'",
  "set local statement_timeout = 5",
  "set local lock_timeout = 5",
  "select set_config('application_name', $1, true)",
  "create index on t (a)",
  "commit",
  "rollback",
])("%s changes nothing for later statements", (text) => {
  expect(factsOf(text).changes).toEqual([]);
});
