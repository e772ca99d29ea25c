/**
 * The name by which processes know that they deliver alerts to the same sink.
 *
 * @module
 */

import type { AlertSink } from "../../../ports/observer.ts";
import { shortDigest } from "../../../model/digest.ts";

/** The names of a client's sinks. Those that look alike, such as closures of one function, are numbered. */
export function sinkNames(sinks: readonly AlertSink[]): readonly string[] {
  const hashes = sinks.map((sink) => shortDigest(identityOf(sink)));
  return hashes.map((hash, i) =>
    `${hash} ${hashes.slice(0, i).filter((one) => one === hash).length}`
  );
}

function identityOf(sink: AlertSink): string {
  if ("sinkId" in sink && typeof sink.sinkId === "string") return sink.sinkId;
  const text = String(sink);
  // A bound function has no source text.
  return text.includes("[native code]") ? sink.name : text;
}
