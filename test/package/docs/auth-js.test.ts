/** The block of `docs/use-with.md` for Auth.js, in workerd, with a replica that has stopped replaying. */

import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { expect, test } from "vitest";
import { startCluster, until, whyNoCluster } from "../../support/cluster/mod.ts";
import { startWorkerd } from "../../system/workerd/workerd.ts";
import { installPacked } from "../packed.ts";
import { fileIn } from "./blocks.ts";

/** The adapter's default tables. */
const SCHEMA = `
  create table "user" (id text primary key, name text, email text unique, "emailVerified" timestamp, image text);
  create table session ("sessionToken" text primary key, "userId" text not null, expires timestamp not null);
  create table "verificationToken" (identifier text, token text, expires timestamp)`;

const WORKER = `
  import { Auth, skipCSRFCheck } from "@auth/core";
  import { env } from "cloudflare:workers";
  import { connect } from "holdfast/postgres";

  const db = connect([env.PRIMARY, env.REPLICA], { readPreference: "secondaryPreferred" });
  ${fileIn("docs/use-with.md", "auth.ts").replace("export const", "const")}

  export default {
    async fetch(request) {
      if (request.url.endsWith("/users")) return Response.json((await db.query('table "user"')).rows);
      let link;
      const email = { id: "email", type: "email", sendVerificationRequest: ({ url }) => void (link = url) };
      const config = { adapter, providers: [email], secret: "only this test knows it", trustHost: true, skipCSRFCheck };
      const response = await Auth(request, { ...config, basePath: "/auth" });
      return Response.json({ link, cookies: response.headers.getSetCookie(), body: await response.text() });
    },
  };`;

test.skipIf(whyNoCluster())("a login and a logout count at once in every isolate", async () => {
  await using cluster = await startCluster({ replicas: 1 });
  await cluster.primary.migrate(SCHEMA);
  await cluster.waitCaughtUp();
  await cluster.replicas[0]?.query("select pg_wal_replay_pause()");
  const [PRIMARY = "", REPLICA = ""] = cluster.nodes.map((node) => node.url());

  using project = await installPacked(["@auth/core", "@auth/drizzle-adapter", "drizzle-orm"]);
  const entry = pathToFileURL(join(project.folder, "worker.js"));
  writeFileSync(entry, WORKER);
  await using place = await startWorkerd({ entry, isolates: 2, bindings: { PRIMARY, REPLICA } });

  const headers = { "content-type": "application/x-www-form-urlencoded", cookie: "" };
  const send = async (path: string, isolate: number, body?: string) =>
    await (await place.fetch(path, {
      headers,
      isolate,
      ...body === undefined ? {} : { method: "POST", body },
    })).json();
  const logins = () =>
    Promise.all(
      [0, 1, 0, 1].map(async (isolate) => JSON.parse((await send("/auth/session", isolate)).body)),
    );

  const link = new URL((await send("/auth/signin/email", 0, "email=ada@example.com")).link);
  const { cookies } = await send(link.pathname + link.search, 1);
  headers.cookie = cookies.map((cookie: string) => cookie.split(";")[0]).join("; ");
  await until(async () => (await send("/users", 0)).length === 0, {
    what: "a read from the replica",
  });
  expect(await logins()).toMatchObject(Array(4).fill({ user: { email: "ada@example.com" } }));

  await send("/auth/signout", 1, "");
  expect(await logins()).toEqual(Array(4).fill(null));
  expect(place.takeLogs()).toEqual([]);
}, 240_000);
