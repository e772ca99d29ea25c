/**
 * The same journey on Node, Deno, Bun and in workerd finds the same.
 */

import { join } from "node:path";
import process from "node:process";
import { describe, expect, test } from "vitest";
import { bundleText } from "../../../../bench/isolate-host.ts";
import { ROOT, run } from "../../../../scripts/step.ts";
import { freePort } from "../../../support/cluster/place.ts";
import { startWorkerd } from "../../../system/workerd/workerd.ts";
import { planetscaleGround } from "./ground.ts";
import { EXPECTED } from "./journey.ts";
import { whyNoMysql } from "./mysql.ts";

const missing = whyNoMysql();
if (missing) console.error(missing);

const PROGRAM = join(import.meta.dirname, "journey-program.ts");
const bin = (name: string): string => join(ROOT, "node_modules", ".bin", name);

describe.skipIf(missing)(`everywhere ${missing ?? ""}`, () => {
  const ground = planetscaleGround([
    "create table journey (id bigint auto_increment primary key, s varchar(100) character set utf8mb4)",
  ]);

  async function nowhere(): Promise<string> {
    return ground.double.url().replace(String(ground.double.port), String(await freePort()));
  }

  test.each<[string, string, readonly string[]]>([
    ["Node", process.execPath, []],
    // Nothing but the network and what `node:process` reads.
    ["Deno", bin("deno"), ["run", "--no-prompt", "--allow-net=127.0.0.1", "--allow-env"]],
    ["Bun", bin("bun"), []],
  ])("%s", async (name, program, flags) => {
    const ended = await run(program, [
      ...flags,
      PROGRAM,
      ground.double.url(),
      await nowhere(),
      name,
    ]);
    expect(ended.stderr).not.toContain("rror");
    expect(JSON.parse(ended.stdout)).toEqual(EXPECTED);
  });

  test("workerd, six transactions of a request that wait for one row", async () => {
    const text = await bundleText(`import { connect } from "holdfast/planetscale";
      const db = connect(${JSON.stringify(ground.double.url())});
      export default { async fetch() {
        await db.query("insert into journey values (-1, '')");
        const append = () => db.transaction((tx) => tx.query("update journey set s = concat(s, 'x') where id = -1"));
        await Promise.all(Array.from({ length: 6 }, append));
        return Response.json((await db.query("select s from journey where id = -1")).rows);
      } };`);
    await using place = await startWorkerd({ entry: { text } });
    expect(await (await place.fetch("/")).text()).toBe('[{"s":"xxxxxx"}]');
  });

  test("workerd, a session per request", async () => {
    await using place = await startWorkerd({
      entry: new URL("../../../system/workerd/planetscale-worker.ts", import.meta.url),
      bindings: { URL: ground.double.url(), NOWHERE: await nowhere() },
    });
    for (const name of ["first", "second"]) {
      expect(await (await place.fetch(`/${name}`)).json()).toEqual(EXPECTED);
    }
    const all = ["a", "b", "c", "d", "e"].map(async (name) =>
      (await place.fetch(`/${name}`)).json()
    );
    for (const found of await Promise.all(all)) expect(found).toEqual(EXPECTED);
    // Nothing of one request was touched by another: workerd would say so.
    expect(place.takeLogs()).toEqual([]);
  });
});
