/** A value that SQL has joined into a name is hidden, and a real name that contains a value is not. */

import { inspect } from "node:util";
import { expect, test } from "vitest";
import { ground } from "../../adapters/integrations/pg/ground.ts";

const here = ground(`create table users (email text unique, role text);
  insert into users values ('ann@example.com', 'user');
  create table taken_acme ();
  create function run(text) returns void language plpgsql as $$ begin execute $1; end $$;
  create function audit(text) returns void language plpgsql as $$ begin delete from admins; end $$`);
const errorOf = (text: string, value: unknown) =>
  here.holdfast().query(text, [value]).catch((error: unknown) => error);

test.each([
  ["select ('tenant_' || $1)::regclass", '"tenant_$1"'],
  ["select ('tenant' || $1)::regclass", '"tenant$1"'],
  ["select ('tenant_' || $1 || '.users')::regclass", '"tenant_$1'],
  ["select ($1 || '_reader')::regrole", '"$1_reader"'],
  ["select current_setting('app.key_' || $1)", '"app.key_$1"'],
  ["select run(format('select * from tenant_%s', $1::text))", '"tenant_$1"'],
  ["select run('drop table tenant_' || $1)", '"tenant_$1"'],
  ["select run('select u.of_' || $1 || ' from users u')", "u.of_$1"],
  ["select run('select report_' || $1 || '()')", "report_$1()"],
  ["select run('create table taken_' || $1 || ' ()')", '"taken_$1"'],
])("%s", async (text, shown) => {
  const error = await errorOf(text, "acme");
  expect(String(error)).toContain(shown);
  expect(inspect(error, { depth: 5 })).not.toContain("acme");
});

test.each([
  ["select ('tenant_' || $1)::regclass", 42, '"tenant_$1"'],
  ["select $1::regclass", "TopSecret", '"$1"'],
  ["select $1::regclass", 'public."Top Secret"', '"$1"'],
  ["select $1::regclass", "Acme.Orders", '"$1"'],
  ["select ('tenant_' || $1)::regclass", "Acme", '"tenant_$1"'],
  ["select date_trunc($1, now())", "Secret", 'unit "$1"'],
  ["select convert_from('\\xff', $1)", "UTF8", 'encoding "UTF8"'],
  ["select admin from users where role = $1", "Admin", '"admin"'],
  ["insert into users values ('ann@example.com', $1)", "user", '"users_email_key"'],
  ["select is_admin from users where role = $1", "admin", '"is_admin"'],
  ["select audit($1)", "admin", '"admins"'],
  ["select nothing(now(), $1)", "time", "nothing(timestamp with time zone"],
])("%s with %j shows %s", async (text, value, shown) => {
  expect(String(await errorOf(text, value))).toContain(shown);
});
