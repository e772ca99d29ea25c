/** What every runtime has to do with streams and COPY. It needs the table `t` and the sequences `streamed` and `copied`. */

import { copyFrom, copyTo } from "../../../../adapters/integrations/copy/mod.ts";
import type { Holdfast } from "../../../../mod.ts";

export const ROWS = 20_000;
/** 200 MB: far more than the buffers of two sockets. */
const large = (sequence: string): string =>
  `select nextval('${sequence}'), repeat('x', 10000) from generate_series(1, ${ROWS})`;
/** The server stands still if so many looks find it at the same row. */
const LOOKS = 100;

/** Whether the server stops before the end while the loop does, and goes on with it. */
async function hasBackPressure(
  db: Holdfast,
  sequence: string,
  source: AsyncIterable<unknown>,
): Promise<boolean> {
  const produced = async () =>
    Number((await db.query(`select last_value from ${sequence}`)).rows[0]?.["last_value"]);
  const before = await produced();
  let [count, last] = [0, 0];
  for await (const _ of source) {
    if (++count === 2) {
      for (let looks = 0; looks < LOOKS; looks++) {
        const now = await produced();
        if (now !== last) [last, looks] = [now, 0];
      }
    } else if (count % 50 === 0 && await produced() > last + ROWS / 10) break;
  }
  return last - before < ROWS / 2;
}

export async function runScenario(db: Holdfast): Promise<object> {
  const rows = db.stream(`select id, repeat('é', 20) as note from generate_series(1, ${ROWS}) id`);
  const { rowsAffected } = await copyFrom(db, { table: "t", columns: ["id", "note"] }, rows);
  const text = await new Response(copyTo(db, "copy t to stdout")).text();
  return {
    copiedIn: rowsAffected,
    copiedOut: text.match(/^\d+\té{20}$/gm)?.length,
    streamWaits: await hasBackPressure(db, "streamed", db.stream(large("streamed"))),
    copyWaits: await hasBackPressure(
      db,
      "copied",
      copyTo(db, `copy (${large("copied")}) to stdout`),
    ),
  };
}
