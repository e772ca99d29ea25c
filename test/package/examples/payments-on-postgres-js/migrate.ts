/** `examples/payments/src/migrate.ts` on postgres.js 4. */

import postgres from "postgres-4";

const MIGRATIONS = {
  "001-payments": `
    create table merchants (id int generated always as identity primary key, token_hash bytea unique);
    create table payments (
      id int generated always as identity primary key,
      merchant_id int not null references merchants default current_setting('app.merchant')::int,
      amount_cents int not null check (amount_cents > 0),
      note varchar(200),
      details jsonb not null default '{}',
      created_at timestamptz not null default clock_timestamp()
    );
    create index on payments (merchant_id, created_at, id);
    alter table payments enable row level security;
    create policy own on payments using (merchant_id = current_setting('app.merchant')::int);
    create table events (key text primary key, request jsonb not null, payment_id int);
    grant select, insert, update on payments, events to merchant`,
};

const sql = postgres(process.env.DATABASE_URL!);
await sql.begin(async (tx) => {
  await tx`select pg_advisory_xact_lock(1)`;
  await tx`create table if not exists migrations (name text primary key)`;
  for (const [name, text] of Object.entries(MIGRATIONS)) {
    const added = await tx`insert into migrations values (${name}) on conflict do nothing`;
    if (added.count === 1) await tx.unsafe(text);
  }
});
await sql.end();
