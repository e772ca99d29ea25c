/** What an edge route does over the WebSocket, for the tests of other runtimes. */

import type { Session } from "../../../mod.ts";

/** Resolves to the sum of a stream, which comes back as a notification: "5050". */
export async function streamAndListen(
  db: Pick<Session, "stream" | "listen" | "query">,
): Promise<string> {
  let sum = 0;
  for await (const { n } of db.stream<{ n: number }>("select generate_series(1, 100) as n")) {
    sum += n;
  }
  const heard = Promise.withResolvers<string>();
  const subscription = await db.listen("sums", heard.resolve);
  await db.query("select pg_notify('sums', $1)", [sum]);
  const payload = await heard.promise;
  await subscription.unlisten();
  return payload;
}
