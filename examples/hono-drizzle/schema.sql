-- What src/schema.ts describes.
create table notes (
  id serial primary key,
  text text not null,
  written_at timestamptz not null default now()
);
