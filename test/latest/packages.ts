/**
 * What `npm run test:latest` installs, and which program tries it.
 *
 * @module
 */

/** For each file of `programs/`, the packages that it tries. */
export const PROGRAMS: Readonly<Record<string, readonly string[]>> = {
  "better-auth.ts": ["better-auth"],
  "drizzle.ts": ["drizzle-orm"],
  "hono.ts": ["hono", "@hono/zod-openapi", "zod"],
  "kysely.ts": ["kysely"],
  "neon.ts": ["@neondatabase/serverless"],
  "opentelemetry.ts": ["@opentelemetry/api"],
  "pg.ts": ["pg"],
  "planetscale.ts": ["@planetscale/database"],
  "postgres-js.ts": ["postgres"],
  "prisma.ts": ["@prisma/adapter-pg"],
  "prisma-tenants.ts": ["@prisma/client"],
  "vercel.ts": ["@vercel/functions"],
};

/** What runs once more, or only, after Drizzle 1.x has been installed. */
export const ON_DRIZZLE_1: readonly string[] = ["drizzle.ts", "drizzle-relations.ts"];

/** What bundles the Worker, and what checks the programs' types. */
export const TOOLS: readonly string[] = ["wrangler", "typescript", "@types/node", "@types/pg"];

/**
 * The newest release of Drizzle 1.x. No range finds it: builds of single commits (`1.0.0-rc.5-ab785fc`) are sorted above
 * `1.0.0-rc.6`. And a mirror of the registry may have no tag but `latest`.
 */
export function newestDrizzle1(versions: readonly string[]): string | undefined {
  // "z" sorts a release above its betas and candidates.
  const key = (version: string): string => version.includes("-") ? version : `${version}-z`;
  return versions.filter((version) => /^1\.\d+\.\d+(?:-(?:beta|rc)\.\d+)?$/.test(version))
    .sort((a, b) => key(a).localeCompare(key(b), "en", { numeric: true })).at(-1);
}
