/** `examples/hono-drizzle` as it is, in workerd, over a primary and a replica that lags. */

import { readFileSync } from "node:fs";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { run } from "../../../scripts/step.ts";
import { laggingGround } from "../../support/cluster/lagging.ts";
import { until, whyNoCluster } from "../../support/cluster/mod.ts";
import { startWorkerd, type Workerd } from "../../system/workerd/workerd.ts";

const EXAMPLE = new URL("../../../examples/hono-drizzle/", import.meta.url);
const missing = whyNoCluster();
if (missing) console.error(missing);

test("examples/hono-drizzle type-checks", async () => {
  expect(await run("tsc", ["-p", "examples/hono-drizzle"])).toMatchObject({ code: 0, stdout: "" });
});

describe.skipIf(missing)(`examples/hono-drizzle ${missing ?? ""}`, () => {
  const ground = laggingGround([readFileSync(new URL("schema.sql", EXAMPLE), "utf8")]);
  let place: Workerd;
  beforeAll(async () => {
    const [primary, replica] = ground.cluster.nodes.map((node) => node.url());
    place = await startWorkerd({
      entry: new URL("worker.ts", EXAMPLE),
      bindings: { PRIMARY_URL: primary ?? "", REPLICA_URL: replica ?? "", TOKEN: "only-for-tests" },
    });
  });
  afterAll(() => place?.dispose());

  const ask = (init: RequestInit & { readonly cookie?: string } = {}): Promise<Response> =>
    place.fetch("/notes", {
      ...init,
      headers: { authorization: "Bearer only-for-tests", cookie: init.cookie ?? "" },
    });
  const texts = async (cookie?: string): Promise<string[]> => {
    const notes = await (await ask(cookie === undefined ? {} : { cookie })).json();
    return (notes as { text: string }[]).map(({ text }) => text); // the example's own
  };
  const write = async (text: string): Promise<string> => {
    const response = await ask({ method: "POST", body: text });
    expect(response.status).toBe(201);
    return response.headers.get("set-cookie")?.split(";")[0] ?? "";
  };

  test("returns 401 without a token, and ignores an invalid bookmark cookie", async () => {
    expect((await place.fetch("/notes")).status).toBe(401);
    expect(await texts("__Host-holdfast-bookmark=mine")).toEqual([]);
  });

  test("reads from the replica, and a request with the bookmark cookie sees its own write", async () => {
    const [replica] = ground.cluster.replicas;
    await replica?.query("select pg_wal_replay_pause()");
    const cookie = await write("a note");
    expect([await texts(), await texts(cookie)]).toEqual([[], ["a note"]]);
    await replica?.query("select pg_wal_replay_resume()");
  });

  test("still serves reads after the primary is killed", async () => {
    const cookie = await write("the last one");
    await until(async () => (await texts())[0] === "the last one", {
      what: "the replica to have it",
    });
    await ground.cluster.primary.kill();
    expect((await texts())[0]).toBe("the last one");
    expect((await texts(cookie))[0]).toBe("the last one");
  });
});
