/** A parameter or variable that decides the server, rights, encryption or values is applied or refused. */

import { fileURLToPath } from "node:url";
import { afterEach, expect, test, vi } from "vitest";
import { readOptions as readNeon } from "../../../../../adapters/connectors/neon/options.ts";
import { readOptions as readPlanetscale } from "../../../../../adapters/connectors/planetscale/options.ts";
import { postgres } from "../../../../../adapters/connectors/postgres/mod.ts";
import { readOptions } from "../../../../../adapters/shared/postgres/config/options.ts";

const POSTGRES = "postgres://app:secret@db.example/shop";
const NEON = "postgres://app:secret@ep-main.eu-central-1.aws.neon.tech/shop";
const PLANETSCALE = "mysql://app:secret@aws.connect.psdb.cloud/shop";
const FILE = fileURLToPath(import.meta.url);

afterEach(() => void vi.unstubAllEnvs());

const pathOf = (query: string): object[] => [{ path: `url?${query.split("=")[0]}` }];

test.each([
  "gssencmode=require",
  "database=other",
  "username=reader",
  "Schema=tenant",
  "assumeRole=reader",
  "socketFactory=com.google.cloud.sql.postgres.SocketFactory",
  "useSSL=true",
  "requirepeer=postgres",
  "replication=database",
])("PostgreSQL and Neon refuse %s", (query) => {
  expect(readOptions(`${POSTGRES}?${query}`).problems).toMatchObject(pathOf(query));
  expect(readNeon(`${NEON}?${query}`).problems).toMatchObject(pathOf(query));
});

test.each([
  "sslmode=require&supa=base-pooler.x&pgbouncer=true",
  "sslmode=require&channel_binding=require&connect_timeout=15",
  "schema=public&connection_limit=1&pool_timeout=0",
  "sslmode=verify-full&sslrootcert=system",
  "options=endpoint%3Dep-main&workaround=supabase-pooler.vercel&gssencmode=disable",
])("a host's %s is accepted", (query) => {
  expect(readOptions(`${POSTGRES}?${query}`).problems).toEqual([]);
  expect(readNeon(`${NEON}?${query}`).problems).toEqual([]);
});

test("JDBC's gssEncMode=require and libpq's sslcertmode=require are refused", () => {
  const { problems } = readOptions(`${POSTGRES}?gssEncMode=require&sslcertmode=require`);
  expect(problems).toMatchObject([{ path: "url?sslcertmode" }, { path: "url?gssencmode" }]);
});

test("the URL's files and versions supply what a tls object leaves out", () => {
  const url = `${POSTGRES}?sslrootcert=${FILE}&sslcrl=${FILE}&ssl_min_protocol_version=TLSv1.3`;
  expect(readOptions({ url, tls: { ca: undefined, crl: "own" } }).target.address.tls).toMatchObject(
    {
      options: {
        ca: expect.stringContaining("import") as string,
        crl: "own",
        minVersion: "TLSv1.3",
      },
    },
  );
});

test("an unreadable PGSSLROOTCERT is refused where public authorities would replace it", () => {
  vi.stubEnv("PGSSLROOTCERT", "/none.pem");
  expect(readOptions(POSTGRES).problems).toMatchObject([{ path: "PGSSLROOTCERT" }]);
  const own = { url: POSTGRES, tls: { ca: "own" } };
  for (const given of [`${POSTGRES}?sslmode=require`, "postgres://localhost/shop", own]) {
    expect(readOptions(given).problems).toEqual([]);
  }
});

test("PGSSLMINPROTOCOLVERSION applies to a host that the URL names", () => {
  vi.stubEnv("PGSSLMINPROTOCOLVERSION", "TLSv1.3");
  expect(readOptions(POSTGRES).target.address.tls).toMatchObject({
    options: { minVersion: "TLSv1.3" },
  });
});

test("postgres() reads a second argument beside an object", () => {
  expect(postgres({ url: POSTGRES } as never, { database: "other" }).serverAddress?.database).toBe(
    "other",
  );
});

test("Neon applies a schema and readOnly, and refuses an authority of the program", () => {
  expect(readNeon(`${NEON}?schema=my app&readOnly=true`).target.startup).toEqual({
    settings: [["search_path", '"my app"']],
    terms: { readOnly: true },
  });
  expect(readNeon(`${NEON}?sslrootcert=ca.pem`).problems).toMatchObject(pathOf("sslrootcert"));
  expect(readNeon(`${NEON}?sslrootcert=/etc/ssl/cert.pem`).problems).toEqual([]);
});

test.each([
  "ssl-ca=ca.pem",
  "readOnly=true",
  "timezone=%2B02:00",
  "sql_mode=ANSI",
  "database=other",
])(
  "PlanetScale refuses %s",
  (query) =>
    expect(readPlanetscale(`${PLANETSCALE}?${query}`).problems).toMatchObject(pathOf(query)),
);

test.each([
  'ssl={"rejectUnauthorized":true}',
  "sslaccept=strict&sslcert=/etc/ssl/certs/ca-certificates.crt",
  "ssl-mode=VERIFY_IDENTITY&connection_limit=1&timezone=Z",
])("PlanetScale accepts %s, but not over plain HTTP", (query) => {
  expect(readPlanetscale(`${PLANETSCALE}?${query}`).problems).toEqual([]);
  expect(readPlanetscale(`http://app:secret@localhost?${query}`).problems).toHaveLength(1);
});

test("PlanetScale reads @replica after the database as the target", () => {
  expect(readPlanetscale(`${PLANETSCALE}@replica`).target.isReplica).toBe(true);
});
