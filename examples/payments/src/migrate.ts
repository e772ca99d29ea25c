/** Applies each migration once, also if several processes start together. */

import { connect } from "holdfast/postgres";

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
    grant select, insert, update on payments, holdfast_token to merchant`,
};

await using db = connect(process.env.DATABASE_URL);
await db.tokens.prepare();
await db.transaction(async (tx) => {
  await tx.sql`select pg_advisory_xact_lock(1)`;
  await tx.sql`create table if not exists migrations (name text primary key)`;
  for (const [name, text] of Object.entries(MIGRATIONS)) {
    const added = await tx.sql`insert into migrations values (${name}) on conflict do nothing`;
    if (added.rowsAffected === 1) await tx.query(text);
  }
});
