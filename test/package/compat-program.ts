/** A user's program that was written for postgres.js and Neon's driver, with only its imports changed. */
export const COMPAT_PROGRAM: string = `
import postgres, { PostgresError, type Sql, type TransactionSql } from "holdfast/compat/postgres";
import { neon, neonConfig, NeonDbError, type NeonQueryFunction } from "holdfast/compat/neon";

const options: postgres.Options<{}> = { max: 1, transform: postgres.camel };
export const sql: Sql = postgres("postgres://localhost/app", options);
export const sameSql: postgres.Sql = sql;
export const names: Promise<string[]> = sql.begin(async (tx: TransactionSql) =>
  (await tx<{ name: string }[]>\`select name from users where id = \${1}\`).map(({ name }) => name)
);
export function codeOf(error: unknown): string | undefined {
  if (!(error instanceof postgres.PostgresError)) return undefined;
  const ofNamespace: postgres.PostgresError = error, named: PostgresError = ofNamespace;
  return named instanceof PostgresError ? named.code : undefined;
}
// @ts-expect-error: the types are there, and not \`any\`.
postgres("", { max: "1" });
// @ts-expect-error: so are those of the namespace.
export const noSql: postgres.Sql = 1;
// @ts-expect-error: and its values.
postgres.camel.missing;

neonConfig.fetchEndpoint = (host) => \`http://\${host}/sql\`;
export const overHttp: NeonQueryFunction<false, false> = neon("postgres://localhost/app");
export const neonCode = (error: unknown): string | undefined => error instanceof NeonDbError ? error.code : undefined;
// @ts-expect-error: a text needs the tag.
overHttp("select 1");
`;

/** The same for PlanetScale's driver, which stays installed. */
export const PLANETSCALE_PROGRAM: string = `
import { Client, type Config, DatabaseError, type ExecutedQuery } from "holdfast/compat/planetscale";
import { drizzle } from "drizzle-orm/planetscale-serverless";

const config: Config = { url: "mysql://localhost/app", buffer: { windowMs: 1 } };
export const found: Promise<ExecutedQuery<{ id: number }>> = new Client(config).execute<{ id: number }>("select ?", [1]);
export const status = (error: unknown): number => error instanceof DatabaseError ? error.status : 0;
export const client: Client = drizzle({ client: new Client(config) }).$client;
// @ts-expect-error: a statement is a text.
client.execute(1);
`;
