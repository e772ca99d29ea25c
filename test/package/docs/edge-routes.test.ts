/**
 * The edge routes of the pages for Neon, PlanetScale and Vercel, unchanged: bundled from the packed package with only the
 * packages that the page installs, and run in Vercel's edge runtime against the stand-ins.
 */

import { unlinkSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { startCluster, whyNoCluster } from "../../support/cluster/mod.ts";
import { bundleForEdge, type EdgeEnvironment, startEdge } from "../../support/edge-runtime.ts";
import { installPacked, linkPackages, type PackedProject } from "../packed.ts";
import { startDouble } from "../../adapters/connectors/neon/double.ts";
import { planetscaleGround } from "../../adapters/connectors/planetscale/ground.ts";
import { whyNoMysql } from "../../adapters/connectors/planetscale/mysql.ts";
import { blocksIn, isEdgeRoute } from "./blocks.ts";

let project: PackedProject;
beforeAll(async () => {
  project = await installPacked([]);
}, 240_000);
afterAll(() => project?.[Symbol.dispose]());

/** The page's route that imports `entry`, and the installation and the schema in the two blocks after it. */
function exampleOf(page: string, entry: string): Record<"route" | "install" | "schema", string> {
  const blocks = blocksIn(page);
  const at = blocks.findIndex((block) => isEdgeRoute(block) && block.text.includes(`"${entry}"`));
  const textIn = (language: string): string =>
    blocks.slice(at, at + 3).find((block) => block.language === language)?.text ?? "";
  return { route: textIn("ts"), install: textIn("sh"), schema: textIn("sql") };
}

/** Bundles a route, and returns a function that sends it a request. Each request gets a new isolate. */
async function deploy(
  { route, install }: Record<"route" | "install", string>,
  environment: EdgeEnvironment,
): Promise<(init: RequestInit) => Promise<Response>> {
  const packages = install.trim().split(" ").slice(2);
  linkPackages(project.folder, packages);
  const code = await bundleForEdge(route, project.folder, { globalName: "route" });
  for (const name of packages) unlinkSync(join(project.folder, "node_modules", name));
  const platform =
    `addEventListener("fetch", (event) => event.respondWith(route[event.request.method](event.request)));`;
  return (init) =>
    startEdge(code + platform, environment).dispatchFetch("https://shop.example/api/notes", init);
}

/** Adds two notes and lists them. */
async function addAndList(
  example: ReturnType<typeof exampleOf>,
  environment: EdgeEnvironment,
): Promise<unknown> {
  const send = await deploy(example, environment);
  for (const { body } of NOTES.toReversed()) {
    expect((await send({ method: "POST", body })).status).toBe(201);
  }
  return JSON.parse(await (await send({ method: "GET" })).text());
}

const NOTES = [{ id: 2, body: "it's é" }, { id: 1, body: "first" }];

test.each(["docs/neon.md", "docs/planetscale.md"])("%s begins with an edge route", (page) => {
  expect(blocksIn(page).findIndex(isEdgeRoute)).toBe(0);
});

test.skipIf(whyNoCluster()).each([
  "ep-main.eu-central-1.aws.neon.tech",
  "eu-central-1.pg.psdb.cloud",
])(
  "at %s, the route of docs/neon.md writes and reads, and those of two other pages read",
  async (host) => {
    const example = exampleOf("docs/neon.md", "holdfast/neon");
    await using cluster = await startCluster({
      replicas: 0,
      auth: "scram-sha-256",
      password: "pw",
    });
    await cluster.primary.migrate(example.schema);
    await using double = await startDouble(cluster.primary.port);
    double.login = host.endsWith("neon.tech") ? "neon" : "wsproxy";
    const env = {
      DATABASE_URL: `postgresql://${cluster.user}:pw@${host}/postgres?sslmode=require`,
    };
    const hosts = { [host]: double.port, [host.replace("ep-main", "api")]: double.port };
    expect(await addAndList(example, { env, hosts })).toEqual(NOTES);

    const { route } = exampleOf("docs/vercel.md", "holdfast/neon");
    const send = await deploy({ route, install: "" }, { env, hosts });
    expect(JSON.parse(await (await send({ method: "GET" })).text())).toEqual(NOTES);

    // Neon's driver needs this setting at PlanetScale too, whose API is at the database's own host.
    const setting = host.endsWith("neon.tech") ? "" : `
      import { neonConfig } from "holdfast/compat/neon";
      neonConfig.fetchEndpoint = (host) => "https://" + host + "/sql";`;
    const moved = exampleOf("docs/move-over.md", "holdfast/compat/neon").route + setting;
    const sendMoved = await deploy({ route: moved, install: "" }, { env, hosts });
    expect(JSON.parse(await (await sendMoved({ method: "GET" })).text())).toEqual(NOTES);
  },
);

describe.skipIf(whyNoMysql())("the MySQL route of docs/planetscale.md", () => {
  const example = exampleOf("docs/planetscale.md", "holdfast/planetscale");
  const ground = planetscaleGround(example.schema.trim().split("\n"));

  test("writes and reads", async () => {
    const { username, password, port } = new URL(ground.double.url());
    const env = { DATABASE_URL: `mysql://${username}:${password}@aws.connect.psdb.cloud/app` };
    expect(await addAndList(example, { env, hosts: { "aws.connect.psdb.cloud": Number(port) } }))
      .toEqual(NOTES);
  });
});
