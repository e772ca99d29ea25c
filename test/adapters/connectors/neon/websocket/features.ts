/** What an edge route does over the WebSocket, for the tests of other runtimes. */

import type { Holdfast } from "../../../../../mod.ts";

/** Resolves to the sum of a stream, which comes back as a notification: "5050". */
export async function streamAndListen(
  db: Holdfast,
): Promise<string> {
  let sum = 0;
  for await (const { n } of db.stream<{ n: number }>("select generate_series(1, 100) as n")) {
    sum += n;
  }
  let hear = (_payload: string): void => {};
  const heard = new Promise<string>((resolve) => hear = resolve);
  const subscription = await db.listen("sums", hear);
  await db.query("select pg_notify('sums', $1)", [sum]);
  const payload = await heard;
  await subscription.unlisten();
  return payload;
}
