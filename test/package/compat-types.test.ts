/** The types of `holdfast/compat/postgres` beside those of postgres.js 3 and 4, and in their place. */

import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, test } from "vitest";
import { ROOT, run } from "../../scripts/step.ts";
import { installPacked, type PackedProject } from "./packed.ts";

const LIBRARIES = ["drizzle-orm", "drizzle-orm-1", "kysely", "kysely-postgres-js"];
const OWN_TYPES = "./node_modules/holdfast/dist/adapters/integrations/compat/postgres/mod.d.ts";

function typesOf(name: string): string {
  return join(ROOT, "node_modules", name, "types/index.d.ts");
}

const EXACT = `
type Same<A, B> = (<T>() => T extends A ? 1 : 2) extends (<T>() => T extends B ? 1 : 2) ? true : false;
declare function exactly<Expected>(): <Given>(value: Given, ...same: Same<Given, Expected> extends true ? [] : [never]) => void;
`;

/** Passes each tag to libraries that were written for the package `postgres`. */
const WITH_LIBRARIES = `
import postgres, { type ArrayParameter, type Sql } from "holdfast/compat/postgres";
import type * as real from "postgres";
import { drizzle as drizzle0 } from "drizzle-orm/postgres-js";
import { drizzle as drizzle1 } from "drizzle-orm-1/postgres-js";
import { PostgresJSDialect } from "kysely-postgres-js";
${EXACT}
const sql = postgres();
exactly<Sql>()(drizzle0(sql).$client);
exactly<Sql>()(drizzle0({ client: sql }).$client);
exactly<Sql>()(drizzle1({ client: sql }).$client);
drizzle1({ client: postgres({ types: { large: postgres.BigInt } }) });
new PostgresJSDialect({ postgres: sql, controlPostgres: postgres });

declare function takes<Tag>(tag: Tag): void;
declare function takesAnyTypes<T extends Record<string, unknown>>(tag: real.Sql<T>): void;
takes<real.Sql>(sql);
takes<real.ISql>(sql);
takes<{ sql: real.Sql<{}> | undefined }>({ sql });
takesAnyTypes(sql);
sql.begin((tx) => [takes<real.TransactionSql>(tx), takes<real.ISql>(tx), takes<Sql>(tx)]);
sql.reserve().then((one) => [takes<real.ReservedSql>(one), takes<postgres.ISql>(one)]);
// @ts-expect-error: it has no savepoints.
takes<real.TransactionSql>(sql);
// @ts-expect-error: nor has it for its own types.
takes<postgres.TransactionSql>(sql);

exactly<ArrayParameter<number[]>>()(drizzle0(sql).$client.array([1]));
const { array } = sql;
exactly<ArrayParameter<string[]>>()(array(["a"], 25));
// @ts-expect-error: it takes a list.
sql.array(1);

interface Extended extends Sql { readonly name: string }
declare const either: Sql | postgres.TransactionSql | Extended;
exactly<postgres.PendingQuery<{ id: 1 }[]>>()(either<{ id: 1 }[]>\`select \${either.array([1])}, \${either("a")}\`);
either.unsafe("select", [] as Parameters<Sql["unsafe"]>[1]);
declare const extended: Extended;
exactly<ArrayParameter<number[]>>()(extended.array([1]));
export function ofAnyTag<Tag extends Sql>(tag: Tag): Promise<number> {
  takes<postgres.ISql>(tag);
  return tag.begin(async (tx) => (await tag.unsafe("select", [tx.json(1)])).count);
}
takes<Sql>(postgres({ types: { large: postgres.BigInt } }));
`;

/** Uses what postgres.js 4 has added. */
const MEMBERS = `
import postgres, { type Row, type RowList, type State, type Statement } from "holdfast/compat/postgres";
${EXACT}
export async function main(signal: AbortSignal): Promise<void> {
  const sql = postgres({
    user: async () => "app",
    min: 1, cancel_timeout: 1, unref_sockets: true, eager_types: true, scheduler: false, onread: false, infer: false,
    target_session_attrs: "any",
    transform: { ...postgres.camel, json: true },
    types: { tag: { to: "citext", from: ["citext", 25], serialize: (tag: string) => tag, parse: String } },
    onclose: (id, error) => [exactly<number>()(id), exactly<Error>()(error)],
    onnotify: (channel, payload, pid) => [channel.length, payload.length, pid.toFixed()],
    onparameter: (name, value) => [name.length, value.length],
  });
  const query = sql<{ id: number }[]>\`select \${sql.identifier("a", "b")}, \${sql.typed("x", "citext")}, \${sql.typed.tag("x")}\`;
  const rows = await query.signal(signal).parsers({ 20: Number, 25: null }).transform(false);
  exactly<RowList<{ id: number }[]>>()(rows);
  exactly<State>()(rows.state);
  exactly<Statement>()(rows.statement);
  exactly<Statement>()(await query.values().describe());
  exactly<string>()(query.text + query.parameters.length);
  exactly<number>()(sql\`, \`.join([query, false, undefined, 1]).length);
  exactly<Promise<void>>()(query.cancel());
  (await query.readable()).pipe(await query.writable()).count?.toFixed();
  const [first, second] = await sql.batch([query, sql\`select\`]);
  exactly<RowList<{ id: number }[]>>()(first);
  exactly<RowList<Row[]>>()(second);
  const committed = await sql.begin(async (tx) => {
    await Promise.all([tx.rollback(), tx.cancel(), tx.prepare("name")]);
    return tx.begin((inner) => inner.savepoint(() => 1));
  }).signal(signal);
  exactly<number>()(committed);
  await sql.reserve().cancel();
  const reserved = await sql.reserve().signal(signal);
  await reserved.cancel();
  const listener = await sql.listen("a", () => {}, undefined, (error) => error.message);
  exactly<number>()(listener.state.pid);
  exactly<string>()(String(sql.parameters["server_version"]));
  exactly<string>()(new sql.PostgresError("no").severity);
  await sql.close();
  // @ts-expect-error: the type takes a string.
  sql.typed.tag(1);
  // @ts-expect-error: it is left out.
  sql.subscribe("insert", () => {});
  // @ts-expect-error: so is this.
  sql.largeObject();
  // @ts-expect-error: and this.
  postgres({ socket: () => {} });
}
`;

const DISPOSAL = `
export async function dispose(): Promise<void> {
  await using sql = postgres();
  using _one = await sql.reserve();
  await using _other = await sql.reserve();
}
`;

/** Names each type of a package, by name and in the namespace, with each number of arguments that it takes. */
function namesOf(version: string): string {
  const declared = readFileSync(typesOf(version), "utf8")
    .matchAll(/^ {2}(?:interface|type|class) (\w+)(<.*?>(?= extends| [={]|$))?/gm);
  return Array.from(declared, ([, name, parameters]) => {
    const hasTwo = /, U\b/.test(parameters ?? "");
    const given = parameters && (hasTwo ? "<any, any>" : "<any>");
    const bare = parameters && !/^<[^=]*(?:,|>$)/.test(parameters) ? "" : given;
    return [given ?? "", bare ?? ""].map((all) => `postgres.${name}${all}, named.${name}${all}`);
  }).join();
}

let project: PackedProject;
beforeAll(async () => {
  project = await installPacked([...LIBRARIES, "@types/node"]);
}, 600_000);
afterAll(() => project?.[Symbol.dispose]());

async function errorsOf(program: string, postgres: string, more?: object): Promise<string> {
  const compilerOptions = {
    noEmit: true,
    strict: true,
    exactOptionalPropertyTypes: true,
    skipLibCheck: true,
    module: "nodenext",
    types: ["node"],
    paths: { postgres: [postgres] },
    ...more,
  };
  writeFileSync(join(project.folder, "program.mts"), program);
  const config = JSON.stringify({ compilerOptions, files: ["program.mts"] });
  writeFileSync(join(project.folder, "tsconfig.json"), config);
  const { stdout, stderr } = await run("tsc", ["-p", "."], project.folder);
  return stdout + stderr;
}

test.each([
  ["version 3", typesOf("postgres")],
  ["version 4", typesOf("postgres-4")],
  ["the drop-in", OWN_TYPES],
])("libraries take each tag if postgres is %s, and array() keeps its type", async (_, types) => {
  expect(await errorsOf(WITH_LIBRARIES, types)).toBe("");
}, 300_000);

test("under the name postgres it has each type of versions 3 and 4", async () => {
  const names = ["postgres", "postgres-4"].map(namesOf).join();
  expect(names).toContain("postgres.ExecutionResult<any>");
  const program = `import postgres from "postgres"; import type * as named from "postgres";
    export type All = [${names}];`;
  expect(await errorsOf(program, OWN_TYPES, { skipLibCheck: false })).toBe("");
}, 300_000);

test("it declares the members of version 4", async () => {
  expect(await errorsOf(MEMBERS + DISPOSAL, OWN_TYPES, { skipLibCheck: false })).toBe("");
}, 300_000);

test("those compile without Node's types, with the default lib", async () => {
  expect(await errorsOf(MEMBERS, OWN_TYPES, { types: [] })).toBe("");
}, 300_000);
