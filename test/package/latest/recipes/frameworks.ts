/** For each framework, the smallest application around the manual's client and its line for read-your-writes. */

import { COMPATIBILITY_DATE } from "../../../system/workerd/workerd.ts";
import { codeOf, fileOf, formOf, importOf, queriesOn, type Recipe, rowOf } from "./recipe.ts";

const CLIENT = fileOf("db.ts");
const REACT = ["react", "react-dom", "@types/react"];
const ROUTE_FORM = formOf("route", 'method="post" action="/api/users"');
const HYDRATED = `() => { document.body.dataset.hydrated = ""; }`;
const ROUTE = { form: "route" };
const ACTIONS = [{ form: "action" }, { form: "action", hasJavaScript: true }];

/** The file that the manual names, with the manual's line between `before` and `after`. */
function wrapped(framework: string, client: string, before: string, after = ""): Recipe["files"] {
  const { file, line } = rowOf(framework);
  return {
    [file.replace("*", "users")]: `import { sessionPerRequest } from "holdfast";
      import { db } from "${client}";\n${before}\n${line};\n${after}`,
  };
}

const hono: Recipe = {
  packages: ["hono", "@hono/node-server"],
  files: {
    "src/db.ts": CLIENT,
    "src/users.ts": queriesOn("./db.ts"),
    ...wrapped(
      "Hono",
      "./db.ts",
      `import { sessionMiddleware } from "holdfast";
      import { serve } from "@hono/node-server";
      import { Hono } from "hono";
      import { add, list } from "./users.ts";
      const app = new Hono();`,
      `app.get("/", async (c) => c.html(await list()));
      app.get("/form", (c) => c.html('${ROUTE_FORM}'));
      app.post("/api/users", async (c) => {
        await add((await c.req.formData()).get("name"));
        return c.redirect("/", 303);
      });
      serve({ fetch: app.fetch, hostname: process.env.HOST, port: Number(process.env.PORT) });`,
    ),
  },
  typed: "src/index.ts",
  start: "node src/index.ts",
  visits: [ROUTE],
};

const IN_SESSION = rowOf("Next.js").line;
const next: Recipe = {
  packages: ["next", ...REACT],
  files: {
    // By default Next.js asks a hosted service for advisories.
    "next.config.js": "export default { experimental: { agentUpgrade: false } };",
    "tsconfig.json": `{ "compilerOptions": { "strict": true, "target": "esnext" } }`,
    "db.ts": CLIENT,
    "users.ts": queriesOn("./db"),
    "app/actions.ts": fileOf("app/actions.ts"),
    "app/layout.tsx": `export default ({ children }: { children: React.ReactNode }) =>
      <html><body>{children}</body></html>;`,
    "app/page.tsx": `import { cookies } from "next/headers";
      import { db } from "../db";
      import { list as work } from "../users";
      export default async () => <p>{${IN_SESSION}}</p>;`,
    "app/form/page.tsx": `"use client";
      import { useEffect } from "react";
      import { addUser } from "../actions";
      export default function Forms() {
        useEffect(${HYDRATED});
        return <>
          ${formOf("action", "action={addUser}")}
          ${ROUTE_FORM}
          ${formOf("wrapped-route", 'method="post" action="/api/wrapped"')}
        </>;
      }`,
    "app/api/users/route.ts": `import { redirect } from "next/navigation";
      import { cookies } from "next/headers";
      import { db } from "../../../db";
      import { add, list as work } from "../../../users";
      export const GET = async () => new Response(${IN_SESSION});
      export async function POST(request: Request) {
        const work = async () => {
          await add((await request.formData()).get("name"));
          redirect("/");
        };
        ${IN_SESSION};
      }`,
    "app/api/wrapped/route.ts": `import { sessionPerRequest } from "holdfast";
      import { db } from "../../../db";
      import { add, list } from "../../../users";
      async function handler(request: Request) {
        if (request.method === "GET") return new Response(await list());
        await add((await request.formData()).get("name"));
        return new Response(null, { status: 303, headers: { location: "/" } });
      }
      ${codeOf(/^export const POST/)};
      export const GET = POST;`,
  },
  build: "next build",
  start: "next start -H $HOST",
  visits: [ROUTE, { form: "wrapped-route" }, ...ACTIONS]
    .map((visit) => ({ ...visit, alsoReads: ["/api/users", "/api/wrapped"] })),
};

const nuxt: Recipe = {
  packages: ["nuxt"],
  files: {
    "nuxt.config.ts": "export default defineNuxtConfig({});",
    "server/utils/db.ts": CLIENT,
    "server/utils/users.ts": queriesOn("./db"),
    ...wrapped(
      "Nuxt",
      "../utils/db",
      `import type { H3Event } from "h3";
      async function handler(event: H3Event) {
        if (event.method === "GET") return await list();
        await add((await readBody(event)).name);
        return await sendRedirect(event, "/", 303);
      }`,
    ),
    "app/pages/index.vue": `<script setup>const { data } = await ${codeOf(/^useFetch/)};</script>
      <template><p>{{ data }}</p></template>`,
    "app/pages/form.vue": `<template>${ROUTE_FORM}</template>`,
  },
  build: "nuxt prepare; tsc -p .nuxt/tsconfig.server.json --strict; nuxt build",
  start: "node .output/server/index.mjs",
  visits: [ROUTE],
};

function svelteKitOn(adapter: string, files: Recipe["files"]): Omit<Recipe, "start"> {
  return {
    packages: ["@sveltejs/kit", adapter, "@sveltejs/vite-plugin-svelte", "svelte", "vite"],
    files: {
      ...files,
      "vite.config.js": `import adapter from "${adapter}";
        import { sveltekit } from "@sveltejs/kit/vite";
        export default { plugins: [sveltekit({ adapter: adapter(), paths: { origin: process.env.SITE } })] };`,
      "src/app.html":
        "<html><head>%sveltekit.head%</head><body><div>%sveltekit.body%</div></body></html>",
      "src/lib/server/users.ts": queriesOn("./db"),
      ...wrapped("SvelteKit", "./lib/server/db", importOf("@sveltejs/kit/hooks")),
      "src/routes/+page.server.js": `import { list } from "../lib/server/users";
        export const load = async () => ({ users: await list() });`,
      "src/routes/+page.svelte": "<script>const { data } = $props();</script><p>{data.users}</p>",
      "src/routes/form/+page.server.js": `import { redirect } from "@sveltejs/kit";
        import { add } from "../../lib/server/users";
        export const actions = {
          async default({ request }) {
            await add((await request.formData()).get("name"));
            redirect(303, "/");
          },
        };`,
      "src/routes/form/+page.svelte": `<script>
          import { enhance } from "$app/forms";
          $effect(${HYDRATED});
        </script>
        ${formOf("action", 'method="post" use:enhance')}`,
    },
    build: "vite build",
    visits: ACTIONS,
  };
}

const svelteKit: Recipe = {
  ...svelteKitOn("@sveltejs/adapter-node", { "src/lib/server/db.ts": CLIENT }),
  typed: "src/hooks.server.ts",
  start: "node build",
};

const svelteKitOnWorkers: Recipe = {
  ...svelteKitOn("@sveltejs/adapter-cloudflare", {
    "src/lib/server/db.ts": fileOf("src/lib/server/db.ts"),
    "wrangler.json": JSON.stringify({
      name: "users",
      main: ".svelte-kit/cloudflare/_worker.js",
      assets: { binding: "ASSETS", directory: ".svelte-kit/cloudflare" },
      compatibility_date: COMPATIBILITY_DATE,
      hyperdrive: [{ binding: "HYPERDRIVE", id: "local" }],
    }),
  }),
  build: "vite build; wrangler types",
  typed: "src/hooks.server.ts worker-configuration.d.ts",
  start: "wrangler dev --ip $HOST --port $PORT --inspector-port 0",
  hasNoReplica: true,
};

const astro: Recipe = {
  packages: ["astro", "@astrojs/node"],
  files: {
    "astro.config.js": `import node from "@astrojs/node";
      export default { output: "server", adapter: node({ mode: "standalone" }) };`,
    "src/db.ts": `import { getSecret } from "astro:env/server";
      ${CLIENT.replace("process.env.DATABASE_URL", codeOf(/^getSecret/))}`,
    "src/users.ts": queriesOn("./db"),
    ...wrapped("Astro", "./db", importOf("astro")),
    // A component is rendered while the response streams.
    "src/Users.astro": `---\nimport { list } from "./users";\n---\n<p>{await list()}</p>`,
    "src/pages/index.astro":
      `---\nimport Users from "../Users.astro";\n---\n<h1>Shop</h1><Users />`,
    "src/pages/form.astro": `---
      import { add } from "../users";
      if (Astro.request.method === "POST") {
        await add((await Astro.request.formData()).get("name"));
        return Astro.redirect("/", 303);
      }\n---\n${formOf("page", 'method="post"')}${ROUTE_FORM}`,
    "src/pages/api/users.js": `import { add } from "../../users";
      export async function POST({ request, redirect }) {
        await add((await request.formData()).get("name"));
        return redirect("/", 303);
      }`,
  },
  build: "astro build",
  typed: "src/middleware.ts .astro/types.d.ts",
  start: "node dist/server/entry.mjs",
  visits: [ROUTE, { form: "page" }],
};

const reactRouter: Recipe = {
  packages: [
    "react-router",
    "@react-router/dev",
    "@react-router/node",
    "@react-router/serve",
    "isbot",
    "vite",
    ...REACT,
  ],
  files: {
    "vite.config.js": `import { reactRouter } from "@react-router/dev/vite";
      export default { plugins: [reactRouter()] };`,
    "public/favicon.ico": "",
    "app/db.server.ts": CLIENT,
    "app/users.server.ts": queriesOn("./db.server"),
    ...wrapped(
      "React Router",
      "./db.server",
      `${importOf("react-router")}
      import { Outlet, Scripts } from "react-router";`,
      "export default () => <html><body><Outlet /><Scripts /></body></html>;",
    ),
    "app/routes.ts":
      `export default [{ index: true, file: "list.jsx" }, { path: "form", file: "form.jsx" }];`,
    "app/list.jsx": `import { list } from "./users.server";
      export const loader = () => list();
      export default ({ loaderData }) => <p>{loaderData}</p>;`,
    "app/form.jsx": `import { useEffect } from "react";
      import { Form, redirect } from "react-router";
      import { add } from "./users.server";
      export async function action({ request }) {
        await add((await request.formData()).get("name"));
        throw redirect("/");
      }
      export default function Page() {
        useEffect(${HYDRATED});
        return ${formOf("action", 'method="post"', "Form")};
      }`,
  },
  build: "react-router build",
  typed: "app/root.tsx",
  start: "react-router-serve build/server/index.js",
  visits: ACTIONS,
};

const tanStackStart: Recipe = {
  packages: [
    "@tanstack/react-start",
    "@tanstack/react-router",
    "@vitejs/plugin-react",
    "vite",
    ...REACT,
  ],
  files: {
    "vite.config.js": `import { tanstackStart } from "@tanstack/react-start/plugin/vite";
      import react from "@vitejs/plugin-react";
      export default { plugins: [tanstackStart(), react()] };`,
    "src/db.ts": CLIENT,
    "src/users.ts": queriesOn("./db"),
    ...wrapped("TanStack Start", "./db", importOf("@tanstack/react-start/server-entry")),
    "src/router.ts": `import { createRouter } from "@tanstack/react-router";
      import { routeTree } from "./routeTree.gen";
      export const getRouter = () => createRouter({ routeTree });`,
    "src/routes/__root.tsx":
      `import { createRootRoute, Outlet, Scripts } from "@tanstack/react-router";
      export const Route = createRootRoute({
        component: () => <html><head /><body><Outlet /><Scripts /></body></html>,
        notFoundComponent: () => null,
      });`,
    "src/routes/index.tsx": `import { createFileRoute } from "@tanstack/react-router";
      import { createServerFn } from "@tanstack/react-start";
      import { list } from "../users";
      const load = createServerFn().handler(() => list());
      export const Route = createFileRoute("/")({ loader: () => load(), component: () => <p>{Route.useLoaderData()}</p> });`,
    "src/routes/form.tsx": `import { createFileRoute, redirect } from "@tanstack/react-router";
      import { createServerFn, useServerFn } from "@tanstack/react-start";
      import { useEffect } from "react";
      import { add } from "../users";
      const save = createServerFn({ method: "POST" }).handler(async ({ data }) => {
        await add(data.get("name"));
        throw redirect({ to: "/" });
      });
      export const Route = createFileRoute("/form")({ component: Forms });
      function Forms() {
        const send = useServerFn(save);
        useEffect(${HYDRATED});
        return <>${formOf("function", "action={(data) => void send({ data })}")}${ROUTE_FORM}</>;
      }`,
    "src/routes/api.users.ts": `import { createFileRoute } from "@tanstack/react-router";
      import { add } from "../users";
      async function POST({ request }) {
        await add((await request.formData()).get("name"));
        return new Response(null, { status: 303, headers: { location: "/" } });
      }
      export const Route = createFileRoute("/api/users")({ server: { handlers: { POST } } });`,
  },
  build: "vite build",
  typed: "src/server.ts",
  start: "vite preview --host $HOST --port $PORT --strictPort",
  visits: [ROUTE, { form: "function", hasJavaScript: true }],
};

const elysia: Recipe = {
  packages: ["elysia", "@types/bun"],
  files: {
    "src/db.ts": CLIENT,
    "src/users.ts": queriesOn("./db"),
    ...wrapped(
      "Elysia",
      "./db",
      `import { Elysia } from "elysia";
      import { add, list } from "./users";
      const app = new Elysia()
        .get("/", () => list())
        .get("/form", () => new Response('${ROUTE_FORM}', { headers: { "content-type": "text/html" } }))
        .post("/api/users", async ({ body, redirect }) => {
          await add((body as { name: string }).name);
          return redirect("/", 303);
        });`,
    ),
  },
  build: "bun build src/index.ts --target bun --outdir dist",
  typed: "src/index.ts --types bun",
  start: "bun dist/index.js",
  visits: [ROUTE],
};

export const FRAMEWORKS: Readonly<Record<string, Recipe>> = {
  hono,
  next,
  nuxt,
  "sveltekit": svelteKit,
  "sveltekit-workers": svelteKitOnWorkers,
  astro,
  "react-router": reactRouter,
  "tanstack-start": tanStackStart,
  elysia,
};
