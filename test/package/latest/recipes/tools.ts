/** Programs around the recipes of docs/use-with.md. */

import { blocksIn } from "../../docs/blocks.ts";
import { codeOf, type Recipe } from "./recipe.ts";

const PAGE = "docs/use-with.md";

const blockWith = (word: string): string =>
  blocksIn(PAGE).find(({ text }) => text.includes(word))?.text ?? "";

function programWith(packages: readonly string[], text: string): Recipe {
  const imports = `import assert from "node:assert/strict";\nimport pg from "holdfast/pg";\n`;
  return {
    packages: [...packages, "pg", "@types/pg"],
    files: { "main.ts": imports + text },
    typed: "main.ts",
    start: "node main.ts",
  };
}

export const TOOL_RECIPES: Readonly<Record<string, Recipe>> = {
  "pg-promise": programWith(
    ["pg-promise"],
    `import pgPromise from "pg-promise";
    const pgp = pgPromise(), url = process.env.DATABASE_URL!;
    ${codeOf(/\bpgp\.pg\b/, PAGE)};
    const db = ${codeOf(/^pgp\(/, PAGE)};
    await db.tx((tx) => tx.none("insert into users values ($1)", ["Ann"]));
    assert.deepEqual(await db.many("table users"), [{ name: "Ann" }]);
    assert.ok("holdfast" in db.$pool);
    pgp.end();`,
  ),
  "payload": programWith(
    ["payload", "@payloadcms/db-postgres"],
    `import { postgresAdapter } from "@payloadcms/db-postgres";
    import { buildConfig, getPayload } from "payload";
    const connectionString = process.env.DATABASE_URL;
    await new pg.Pool({ connectionString }).query("drop table users"); // Payload creates its own
    const config = buildConfig({
      db: ${codeOf(/^postgresAdapter\(/, PAGE)},
      collections: [{ slug: "notes", fields: [{ name: "text", type: "text" }] }],
      secret: "only for this test",
      telemetry: false,
      typescript: { autoGenerate: false },
    });
    const payload = await getPayload({ config });
    const { id } = await payload.create({ collection: "notes", data: { text: "rope" } });
    assert.equal((await payload.findByID({ collection: "notes", id })).text, "rope");
    assert.ok("holdfast" in payload.db.pool);
    process.exit(); // Payload never releases its first client`,
  ),
  "mikro-orm": programWith(
    ["@mikro-orm/postgresql", "kysely", "pg-cursor", "@types/pg-cursor", "postgres-array"],
    `import { EntitySchema } from "@mikro-orm/postgresql";
    import { connect } from "holdfast/postgres";
    const db = connect(process.env.DATABASE_URL);
    const User = new EntitySchema<{ name: string }>({
      name: "User", tableName: "users", properties: { name: { type: "text", primary: true } },
    });
    const entities = [User];
    ${blockWith("MikroORM").replace('import pg from "holdfast/pg";', "")}
    await orm.em.fork().transactional((em) => em.insert(User, { name: "Ann" }));
    assert.equal(await orm.em.fork().count(User, { name: "Ann" }), 1);
    await orm.close();
    await db.close();`,
  ),
  "prisma": programWith(
    ["@prisma/orm-postgres"],
    `import * as builder from "@prisma/orm-postgres/contract-builder";
    import { connect } from "holdfast/postgres";
    await using db = connect(process.env.DATABASE_URL);
    const requiredCapabilities = [...builder.postgres15, ...builder.postgresDriver];
    const contract = builder.defineContract({ requiredCapabilities }, ({ field, model, type }) => ({
      models: { User: model("User", { fields: { name: field.column(type.String()).id() } }).sql({ table: "users" }) },
    }));
    ${blockWith("@prisma/orm-postgres")}
    await prisma.orm.public.User.create({ name: "Ann" });
    assert.deepEqual((await db.query("table users")).rows, [{ name: "Ann" }]);`,
  ),
  "db0": programWith(
    ["db0"],
    `import { createDatabase } from "db0";
    import postgresql from "db0/connectors/postgresql";
    const url = process.env.DATABASE_URL!;
    await using db = ${codeOf(/^createDatabase\(/, PAGE)};
    assert.deepEqual(await db.prepare("select 1 as one").all(), [{ one: 1 }]);
    assert.ok(await db.getInstance() instanceof pg.Client);`,
  ),
};
