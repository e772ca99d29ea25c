/**
 * A stage whose servers tell where they stand in the stream of changes.
 */

import { rows, type ScriptedConnector } from "../../../adapters/connectors/scripted/mod.ts";
import type { ReplicationPosition } from "../../../src/model/replication-position.ts";
import { type Stage, stage, type StageOptions } from "./mod.ts";

const SYSTEM = "7512345678901234567";

/** The stream of changes, as a test moves it. */
export interface Stream {
  /** Where the primary's stream ends, and how far each server's readers see. */
  end: bigint;
  readonly seen: Map<ScriptedConnector, bigint>;
  timeline: number;
  system: string;
}

/** A stage whose servers tell where they stand; each write moves the primary on by one, the replicas by hand. */
export function placed(options: StageOptions = {}): Stage & { readonly stream: Stream } {
  const s = stage({ readPreference: "secondary", ...options });
  return { ...s, stream: reportPositions(s) };
}

/** Makes the servers of any stage report their positions. */
export function reportPositions(s: Pick<Stage, "a" | "b" | "c">): Stream {
  const stream: Stream = { end: 100n, seen: new Map(), timeline: 1, system: SYSTEM };
  for (const [index, one] of [s.a, s.b, s.c].entries()) {
    const usual = one.answer;
    one.answer = (text, params) => {
      if (text.startsWith("insert") && one.role === "primary") stream.end++;
      return text.startsWith("select") ? rows({ at: Number(seenBy(one)) }) : usual(text, params);
    };
    const seenBy = (who: ScriptedConnector): bigint =>
      who.role === "primary" ? stream.end : stream.seen.get(who) ?? 100n;
    one.place = (): ReplicationPosition => ({
      role: one.role,
      server: `server ${index}`,
      system: stream.system,
      timeline: stream.timeline,
      position: seenBy(one),
    });
  }
  return stream;
}

/** Where a read of this session runs. */
export async function servedBy(
  s: Stage,
  session: ReturnType<Stage["db"]["session"]>,
): Promise<string> {
  return (await s.clock.runUntil(session.query("select 1"))).servedBy;
}
