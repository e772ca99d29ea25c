/** Each option of a pool or a client is applied or refused, also beside a holdfast client. */

import { Socket } from "node:net";
import knex from "knex";
import pg from "pg";
import { Sequelize } from "sequelize";
import { DataSource } from "typeorm";
import { describe, expect, test, vi } from "vitest";
import { connect } from "../../../../adapters/connectors/postgres/mod.ts";
import * as neon from "../../../../adapters/integrations/compat/neon-serverless/mod.ts";
import { Client, Pool, withHoldfast } from "../../../../adapters/integrations/pg/mod.ts";
import type { Holdfast } from "../../../../mod.ts";
import { ORDINARY, whyNoCluster } from "../../../support/cluster/mod.ts";
import { freePort } from "../../../support/cluster/place.ts";
import { ground, valueOf } from "./ground.ts";

type Create = (db: Holdfast, options: object) => unknown;

const DIRECT: Create[] = [
  (db, options) => new Pool(db, options),
  (db, options) => new Client(db, options),
  (db, options) => new Pool(db.session(), options),
  (db, options) => new neon.Pool(db, options),
  (db, options) => new neon.Client(db, options),
];
const FORMS: Create[] = [
  ...DIRECT,
  (db, options) => new (withHoldfast(db).Pool)(options),
  (db, options) => new (withHoldfast(db).Client)(options),
];

function refusal(part: string): Error {
  return expect.objectContaining({ code: "USAGE", message: expect.stringContaining(part) });
}

describe.skipIf(whyNoCluster() !== undefined)("an option of pg", () => {
  const at = ground("create table note (n int)");
  const url = (parameters = "") => {
    const made = new URL(at.cluster.primary.url());
    made.search = parameters;
    return made.href;
  };

  test.for([
    { options: "-c search_path=secret" },
    { statement_timeout: 100 },
    { lock_timeout: 100 },
    { idle_in_transaction_session_timeout: 100 },
    { user: "secret" },
    { database: "secret" },
    { ssl: true },
    { ssl: { rejectUnauthorized: false } },
    { enableChannelBinding: true },
    { role: "secret" },
    { settings: { "app.tenant": "secret" } },
    { requireTenant: "role" },
    { holdfast: { requireTenant: "role" } },
    { connection: { role: "secret" } },
    { tls: true },
    { stream: () => new Socket() },
    { replication: "database" },
  ])(
    "that the holdfast client lacks is refused in every form, without its value: %j",
    (options) => {
      const db = at.holdfast(), [name] = Object.keys(options);
      for (const create of FORMS) {
        expect(() => create(db, options)).toThrow(refusal(`cannot apply ${name}.`));
        expect(() => create(db, options)).not.toThrow("secret");
      }
    },
  );

  test("requireTenant is refused among the fields of pg, which would drop it", () => {
    for (const Class of [Pool, Client]) {
      expect(() => new Class({ requireTenant: "role" } as never)).toThrow(refusal("holdfast: {"));
    }
  });

  test.for([
    ["options", "options=-c%20search_path%3Dacme"],
    ["search_path", "search_path=acme"],
    ["search_path", "schema=acme"],
    ["sslmode", "sslmode=verify-full"],
    ["sslrootcert", "sslrootcert=missing.pem"],
    ["user", "user=reader"],
  ])("%s is refused in a connection string too", ([name, parameters]) => {
    const db = at.holdfast(), options = { connectionString: url(parameters) };
    for (const create of FORMS) {
      expect(() => create(db, options)).toThrow(refusal(`cannot apply ${name}.`));
    }
  });

  test("that names another server is refused, unless it is a tool's", async () => {
    const db = at.holdfast(),
      address = { host: "127.0.0.1", port: await freePort(), password: "other" };
    for (const create of DIRECT) {
      expect(() => create(db, address)).toThrow(refusal("cannot apply port."));
      expect(() => create(db, { host: "other.invalid" })).toThrow(refusal("cannot apply host."));
      expect(() => create(db, { host: "localhost", port: 5432 })).not.toThrow();
    }
    const pool = new (withHoldfast(db).Pool)(address);
    expect(await valueOf(pool, "select current_user")).toBe(ORDINARY);
    await pool.end();
  });

  test("that the holdfast client has too is taken, without a warning", async () => {
    using warn = vi.spyOn(console, "warn");
    const connectionString = url("options=-c%20search_path%3Dacme&statement_timeout=9000");
    await using db = connect(connectionString);
    const options = { connectionString, ssl: false, application_name: "pgboss", keepAlive: true };
    for (const create of FORMS) create(db, options);
    const pool = new Pool(db, options as object);
    expect(await valueOf(pool, "show search_path")).toBe("acme");
    await pool.end();
    expect(warn).not.toHaveBeenCalled();
  });

  test.for(
    [
      ["require", { connectionString: "postgres:///?sslmode=require" }, true],
      ["require", { ssl: { require: true, rejectUnauthorized: false } }, true],
      ["require", { ssl: true }, false],
      ["verify-full", { ssl: true }, true],
      ["verify-full", { ssl: { ca: "another authority" } }, false],
    ] as const,
  )("beside a client with sslmode=%s, %j is taken: %s", async ([mode, options, is]) => {
    await using db = connect(url(`sslmode=${mode}`));
    const create = () => new Client(db, options as object);
    if (is) expect(create).not.toThrow();
    else expect(create).toThrow(refusal("cannot apply ssl."));
  });

  test("Sequelize, TypeORM and Knex run with no address or the same, and not with another database", async () => {
    using warn = vi.spyOn(console, "warn");
    const driver = withHoldfast(at.holdfast());
    const tools = [
      async (address?: string) => {
        const options = { dialect: "postgres", dialectModule: driver, logging: false } as const;
        const orm = address ? new Sequelize(address, options) : new Sequelize(options);
        await orm.query("select 1").finally(() => orm.close());
      },
      async (address?: string) => {
        const source = new DataSource({ type: "postgres", driver, ...address && { url: address } });
        await (await source.initialize()).destroy();
      },
      async (address?: string) => {
        const builder = knex({ client: "pg", connection: address ?? {}, log: { warn() {} } });
        builder.client.driver = driver;
        try {
          await builder.raw("select 1");
        } finally {
          await builder.destroy();
        }
      },
    ];
    for (const run of tools) {
      await run();
      await run(url());
      await expect(run(url().replace(/\w+$/, "other"))).rejects.toThrow("cannot apply database.");
    }
    expect(warn).not.toHaveBeenCalled();
  });

  test("a transaction or a reserved connection is refused in place of the client", async () => {
    const db = at.holdfast();
    const check = async (tx: unknown) => {
      const module = withHoldfast(db);
      for (const Class of [Pool, Client, neon.Pool, neon.Client, module.Pool, module.Client]) {
        expect(() => Reflect.construct(Class, [tx])).toThrow(refusal("cannot join a transaction"));
      }
      expect(() => withHoldfast(tx as never)).toThrow(refusal("cannot join a transaction"));
    };
    await db.transaction(check);
    await db.reserve(check);
  });

  test("that gives a client a connection of pg itself is refused where sessions are expected", () => {
    class Own extends pg.Client {
      constructor() {
        super(url());
      }
    }
    expect(() => new Pool(at.holdfast(), { Client: Own }).connect()).toThrow(
      refusal("super(config)"),
    );
    const config = { connectionString: url("replication=database") };
    expect(() => new Pool(config).holdfast).toThrow(refusal("neither sessions"));
    expect(() => new Client({ ...config, holdfast: { requireTenant: "role" } }))
      .toThrow(refusal("neither sessions"));
  });

  test("binary results and the types of parameters are refused, and the client goes on", async () => {
    const insert = { text: "insert into note values ($1)", values: [1] };
    const binary = new Pool({ connectionString: url(), binary: true } as object);
    await expect(binary.query(insert)).rejects.toThrow(refusal("`binary`"));
    await binary.end();
    const pool = at.pool(), client = await pool.connect();
    for (const name of [undefined, "add", "add"]) {
      const typed = { ...insert, name, types: [20] } as never;
      await expect(client.query(typed)).rejects.toThrow(refusal("$1::int8"));
    }
    expect(await valueOf(client, "select count(*)::int from note where n = $1", [1])).toBe(0);
    client.release();
    await pool.end();
  });
});
