/** Runs each `npx holdfast` line of `docs/command.md` in a project with the packed package. */

import { Hono } from "hono";
import { expect, onTestFinished, test } from "vitest";
import { postgres } from "../../../../adapters/connectors/postgres/mod.ts";
import { failoverGrants, startCluster, until, whyNoCluster } from "../../../support/cluster/mod.ts";
import { commandsIn, shell, whyNoProgram } from "../../../package/docs/shell.ts";
import { installPacked } from "../../../package/packed.ts";
import { startHttpApi } from "../http/fixture.ts";
import { served } from "./process.ts";
import { WORDING } from "../../../support/wording.ts";

const missing = whyNoCluster() ?? whyNoProgram("jq");
if (missing) console.error(missing);

/** The exit code and output of each line, in the page's order. */
const EXPECTED = [
  [0, / primary /],
  [0, / replica /],
  [1, /need 200 connections/],
  [0, /^Usage: /],
  [0, /^$/],
  [0, /^token +hf_/],
  [0, /^primary north, 3 of 3/],
  [0, /^west is isolated/],
  [0, /^west is released/],
  [0, new RegExp(`south ${WORDING.failoverIsDone}`)],
  [0, /^name\nAnn\n$/],
] as const;

test.skipIf(missing)(`the commands of docs/command.md run ${missing ?? ""}`, async () => {
  using project = await installPacked([]);
  const names = ["north", "south", "west"];
  await using cluster = await startCluster({ names, grants: failoverGrants() });
  await cluster.primary.query("create table users as select 7 as id, 'Ann' as name");
  // No roles are declared and no call is made, so `status` has to ask for the roles.
  const endpoints = cluster.nodes.map((node) => ({
    id: node.name,
    connector: postgres(node.url()),
  }));
  await using api = await startHttpApi(cluster, {}, { endpoints });
  let isWatched = false;
  const server = await served(
    new Hono().use("/db/events", async (_context, next) => {
      await next();
      isWatched = true;
    }).route("/db", api.app),
  );
  onTestFinished(() => server.close());
  const start = (line: string) =>
    shell(line, project.folder, {
      DATABASE_URL: cluster.primary.url(),
      REPLICA_URL: cluster.replicas[0]?.url() ?? "",
      HOLDFAST_URL: `${server.url}/db`,
      HOLDFAST_TOKEN: api.tokens.admin,
    });

  await using watch = start(commandsIn("docs/command.md", /^npx holdfast watch/)[0]);
  await until(() => isWatched, { what: "watch to connect" });
  const lines = commandsIn("docs/command.md", /^npx holdfast (?!watch)/);
  expect(lines).toHaveLength(EXPECTED.length);
  for (const [at, [code, output]] of EXPECTED.entries()) {
    // There is no terminal for the prompt.
    const line = lines[at]?.replace(" failover ", " failover --yes ") ?? "";
    expect(await start(line).ended, `$ ${line}`)
      .toMatchObject({ code, stdout: expect.stringMatching(output) });
  }
  await until(() => watch.stdout().includes("south is now primary"), {
    what: "watch to print the failover",
    detail: () => watch.stdout(),
  });
}, 300_000);
