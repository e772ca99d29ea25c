/**
 * The manual's first recipes and the folders of `examples/`, each with its runtime and its requests.
 *
 * @module
 */

import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { ROOT } from "../../../../scripts/step.ts";
import { whyNoRedis } from "../../../adapters/stores/redis/redis-server.ts";
import { type Block, blocksIn, fileIn, isEdgeRoute } from "../../docs/blocks.ts";
import { commandsIn } from "../../docs/shell.ts";
import { whyNoNext } from "../../next/application.ts";
import { TOKEN } from "../journey.ts";
import { edit } from "./observer.ts";
import {
  asEdgeRoute,
  asNextExample,
  asScript,
  asServer,
  asWorker,
  type Files,
  type Runtime,
} from "./runtimes.ts";

export type Call = readonly [path: string, init?: RequestInit];

export interface Recipe {
  readonly name: string;
  readonly files: Files;
  readonly runtime: Runtime;
  readonly schema: string;
  readonly read: Call;
  /** A request that adds one row to `table`. Only a script has none. */
  readonly write?: { readonly call: Call; readonly table: string };
  /** It queries before it listens, so that query waits, and the requests come after it. */
  readonly queriesAtStart?: boolean;
  /** Why it cannot run here. */
  readonly missing?: string | undefined;
}

/** What the recipes import beside holdfast. */
export const PACKAGES: readonly string[] = [
  "@hono/node-server",
  "@hono/zod-openapi",
  "@neondatabase/serverless",
  "@upstash/redis",
  "@vercel/functions",
  "better-auth",
  "drizzle-orm",
  "hono",
  "pg",
  "zod",
];

const textOf = (path: string): string => readFileSync(join(ROOT, path), "utf8");

/** The page's first block of TypeScript that passes the check. */
function codeIn(page: string, check: (block: Block) => boolean = () => true): string {
  const block = blocksIn(page).find((one) => one.language === "ts" && check(one));
  if (block === undefined) throw new Error(`${page} lacks the recipe`);
  return block.text;
}

function filesIn(page: string, ...names: string[]): Files {
  return Object.fromEntries(names.map((name) => [name, fileIn(page, name)]));
}

/** The code of a folder of `examples/`, with the files that the folders share. The paths begin below `examples/`. */
function filesOf(folder: string): Files {
  const paths = globSync(["*.ts", `${folder}/**/*.{ts,tsx}`], {
    cwd: join(ROOT, "examples"),
    exclude: ["**/node_modules", "**/.next"],
  });
  return Object.fromEntries(paths.map((path) => [path, textOf(`examples/${path}`)]));
}

/** Without the last line, in which the manual calls the recipe's handler to show its output. */
function withoutOwnCall(code: string): string {
  return code.replace(/^console\.log\(.*\n/m, "");
}

/** A module that serves `handler` on Node, in place of the platform. */
function servedOnNode(imports: string, handler: string): string {
  return `import { serve } from "@hono/node-server";
    ${imports}
    serve({ fetch: ${handler}, hostname: "127.0.0.1", port: Number(process.env.PORT) });`;
}

const INSERT = "db.sql`insert into users (name) values ('Ada')`";
const SELECT = "db.sql`select name from users`";
/** A route to append to a recipe that only reads. */
const POST = `export const POST = async () => Response.json((await ${INSERT}).rows);`;
/** A handler for a recipe that only creates the client. */
const HANDLER =
  `async ({ method }) => Response.json((await (method === "POST" ? ${INSERT} : ${SELECT})).rows)`;
const BY_METHOD = "(request) => route[request.method](request)";
const WORKER = `import { db } from "./db.ts"; export default { fetch: ${HANDLER} };`;
const COORDINATOR = { HOLDFAST: "HoldfastCoordinator" };
const headers = { authorization: `Bearer ${TOKEN}` };

type Application = Pick<Recipe, "schema" | "read" | "write">;

function application(
  schema: string,
  table: string,
  path = "/",
  body: BodyInit = "Ada",
): Application {
  return {
    schema,
    read: [path, { headers }],
    write: { call: [path, { method: "POST", headers, body }], table },
  };
}

const USERS = application("create table users (id serial, name text)", "users");
const VISITS = application(textOf("examples/worker-replicas/schema.sql"), "visits");
const ORDERS = application(
  textOf("examples/orders.sql"),
  "orders",
  "/api/orders",
  JSON.stringify({ key: "1", item: "rope" }),
);

const PLATFORMS = "docs/platforms.md";
const DENO = "deno run --allow-net --allow-env";
const SUPABASE = "supabase/functions/users/index.ts";
const NETLIFY = filesIn(PLATFORMS, "app.ts", "netlify/functions/users.ts");
const NETLIFY_HANDLER = `import handler from "./netlify/functions/users.ts";`;

const OF_MANUAL: readonly Recipe[] = [{
  name: "README.md: hello.mjs",
  files: { "hello.mjs": codeIn("README.md") },
  runtime: asScript("hello.mjs"),
  schema: "",
  read: ["/"],
}, {
  name: "README.md: the Worker",
  files: filesIn("README.md", "src/worker.ts"),
  runtime: asWorker("src/worker.ts", { classes: COORDINATOR }),
  ...VISITS,
}, {
  name: "docs/workers.md: the first recipe",
  files: { "db.ts": codeIn("docs/workers.md"), "worker.js": WORKER },
  runtime: asWorker("worker.js", { hyperdrive: "HYPERDRIVE" }),
  ...USERS,
}, {
  name: "docs/workers.md: the complete application with one database",
  files: {
    ...filesIn("docs/workers.md", "src/worker.ts"),
    "src/db.ts": edit(
      fileIn("docs/workers.md", "src/db.ts"),
      "[env.PRIMARY, env.REPLICA]",
      "env.PRIMARY",
    ),
  },
  runtime: asWorker("src/worker.ts", { classes: COORDINATOR, hyperdrive: "PRIMARY" }),
  ...application(
    blocksIn("docs/workers.md").find(({ text }) => text.startsWith("-- schema.sql"))?.text ?? "",
    "notes",
  ),
}, {
  name: "docs/vercel.md: the function",
  files: {
    "route.ts": withoutOwnCall(codeIn("docs/vercel.md")) + POST,
    "main.js": servedOnNode(`import * as route from "./route.ts";`, BY_METHOD),
  },
  runtime: asServer("node main.js"),
  ...USERS,
}, {
  name: "docs/vercel.md: the edge route",
  files: { "route.ts": codeIn("docs/vercel.md", isEdgeRoute) + POST },
  runtime: asEdgeRoute(`import * as route from "./route.ts";
    addEventListener("fetch", (event) => event.respondWith(route[event.request.method](event.request)));`),
  ...USERS,
  schema: `${USERS.schema}; create table notes (id serial, body text)`,
}, {
  name: "docs/platforms.md: Deno",
  files: filesIn(PLATFORMS, "app.ts", "deno-app.ts"),
  runtime: asServer(commandsIn(PLATFORMS, /^deno run .*deno-app/)[0]),
  ...USERS,
}, {
  name: "docs/platforms.md: Bun",
  files: filesIn(PLATFORMS, "app.ts", "bun-app.ts"),
  runtime: asServer(commandsIn(PLATFORMS, /^bun bun-app/)[0]),
  ...USERS,
}, {
  name: "docs/platforms.md: Supabase",
  files: {
    [SUPABASE]: edit(
      fileIn(PLATFORMS, SUPABASE),
      "Deno.serve(async () =>",
      `${POST}\nDeno.serve(async ({ method }) => method === "POST" ? POST() :`,
    ),
  },
  runtime: asServer(`${DENO} --no-npm ${SUPABASE}`, {
    build: commandsIn(PLATFORMS, /^npx esbuild/)[0].replace("npx ", ""),
  }),
  ...USERS,
}, {
  name: "docs/platforms.md: a Netlify function",
  files: { ...NETLIFY, "main.js": servedOnNode(NETLIFY_HANDLER, "handler") },
  runtime: asServer("node main.js"),
  ...USERS,
}, {
  name: "docs/platforms.md: a Netlify edge function",
  files: { ...NETLIFY, "main.js": `${NETLIFY_HANDLER} Deno.serve(handler);` },
  runtime: asServer(`${DENO} main.js`),
  ...USERS,
}, {
  name: "docs/platforms.md: AWS Lambda",
  files: {
    "lambda.ts": withoutOwnCall(codeIn(PLATFORMS, ({ text }) => text.includes("statusCode"))) +
      POST,
    "main.js": servedOnNode(
      `import { handler, POST } from "./lambda.ts";
      async function GET() {
        const { statusCode, body } = await handler({ version: "2.0", headers: {} });
        return new Response(body, { status: statusCode });
      }
      const route = { GET, POST };`,
      BY_METHOD,
    ),
  },
  runtime: asServer("node main.js", { env: { AWS_LAMBDA_FUNCTION_NAME: "users" } }),
  ...USERS,
}, {
  name: "docs/frameworks.md: db.ts",
  files: {
    ...filesIn("docs/frameworks.md", "db.ts"),
    "main.js": servedOnNode(`import { db } from "./db.ts";`, HANDLER),
  },
  runtime: asServer("node main.js"),
  ...USERS,
}, {
  name: "docs/frameworks.md: SvelteKit's client on Workers",
  files: {
    "db.ts": edit(
      fileIn("docs/frameworks.md", "src/lib/server/db.ts"),
      /^import \{ building \}.*/m,
      "const building = false;",
    ),
    "worker.js": WORKER,
  },
  runtime: asWorker("worker.js", { hyperdrive: "HYPERDRIVE" }),
  ...USERS,
}];

function example(folder: string, rest: Omit<Recipe, "name" | "files">, variant = ""): Recipe {
  return {
    name: `examples/${folder}${variant && `: ${variant}`}`,
    files: filesOf(folder),
    ...rest,
  };
}

const EDGE_EXAMPLE = `import route from "./vercel-edge/api/orders.ts";
  addEventListener("fetch", (event) => event.respondWith(route(event.request, event)));`;

const note = new FormData();
note.set("text", "buy rope");

const OF_EXAMPLES: readonly Recipe[] = [
  example("better-auth", {
    runtime: asServer("node better-auth/main.ts"),
    queriesAtStart: true,
    schema: "",
    read: ["/api/auth/get-session"],
    write: {
      call: ["/api/auth/sign-up/email", {
        method: "POST",
        headers: { "content-type": "application/json" },
        body: JSON.stringify({ name: "Ada", email: "ada@example.com", password: "correct horse" }),
      }],
      table: '"user"',
    },
  }),
  example("bun", { runtime: asServer("bun bun/main.ts"), ...ORDERS }, "without Redis"),
  example("bun", {
    runtime: asServer("bun bun/main.ts", { hasRedis: true }),
    missing: whyNoRedis(),
    ...ORDERS,
  }, "with Redis"),
  example("deno", {
    runtime: asServer(`${DENO} --unstable-kv deno/main.ts`),
    ...ORDERS,
  }),
  example("hono-drizzle", {
    runtime: asWorker("hono-drizzle/src/worker.ts", { classes: COORDINATOR }),
    ...application(textOf("examples/hono-drizzle/schema.sql"), "notes", "/notes"),
  }),
  example("next", {
    runtime: asNextExample,
    missing: whyNoNext(),
    ...application(textOf("examples/next/schema.sql"), "notes", "/", note),
  }),
  {
    name: "examples/vercel",
    files: {
      ...filesOf("vercel"),
      "main.js": servedOnNode(`import * as route from "./vercel/api/orders.ts";`, BY_METHOD),
    },
    runtime: asServer("node main.js"),
    ...ORDERS,
  },
  example("vercel-edge", { runtime: asEdgeRoute(EDGE_EXAMPLE), ...ORDERS }, "without Upstash"),
  example("vercel-edge", {
    runtime: asEdgeRoute(EDGE_EXAMPLE, { hasUpstash: true }),
    missing: whyNoRedis(),
    ...ORDERS,
  }, "with Upstash"),
  example("worker-replicas", {
    runtime: asWorker("worker-replicas/src/worker.ts", { classes: COORDINATOR }),
    ...VISITS,
  }),
  example("workers", {
    runtime: asWorker("workers/worker.ts", { classes: { ...COORDINATOR, POOL: "HoldfastPool" } }),
    ...ORDERS,
  }, "with pool objects"),
  example("workers", {
    runtime: asWorker("workers/worker.ts", { classes: COORDINATOR }),
    ...ORDERS,
  }, "without pool objects"),
];

export const RECIPES: readonly Recipe[] = [...OF_MANUAL, ...OF_EXAMPLES];
