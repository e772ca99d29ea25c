/**
 * Query builders at module scope keep nothing of one request for another. Kysely has a promise of its driver's `init`,
 * which the first requests of an isolate could share, so they come all at once.
 */

import { describe, expect, test } from "vitest";
import { laggingGround } from "../../support/cluster/lagging.ts";
import { whyNoCluster } from "../../support/cluster/mod.ts";
import { bundle } from "./bundle.ts";
import { startWorkerd } from "./workerd.ts";

const missing = whyNoCluster();
if (missing) console.error(missing);

describe.skipIf(missing)(`query builders at module scope ${missing ?? ""}`, () => {
  const ground = laggingGround(["create table notes (text text not null)"]);

  test.each(["drizzle-orm", "drizzle-orm-1"])(
    "each request reads its own write, with Kysely and %s",
    async (drizzle) => {
      const entry = new URL("query-builders-worker.ts", import.meta.url);
      const [PRIMARY_URL = "", REPLICA_URL = ""] = ground.cluster.nodes.map((node) => node.url());
      await using place = await startWorkerd({
        entry: { text: await bundle(entry, { "drizzle-orm": drizzle }) },
        bindings: { PRIMARY_URL, REPLICA_URL },
      });
      for (const round of ["first", "later"]) {
        const texts = Array.from({ length: 12 }, (_, i) => `${drizzle}-${round}-${i}`);
        const answers = await Promise.all(texts.map(async (text, i) => {
          const answer = await place.fetch(`/${i % 2 === 0 ? "kysely" : "drizzle"}?text=${text}`);
          return await answer.text();
        }));
        expect(answers).toEqual(texts.map((text) => JSON.stringify([{ text }])));
      }
      // workerd tells of a promise that is settled from another request.
      expect(place.takeLogs()).toEqual([]);
    },
  );
});
