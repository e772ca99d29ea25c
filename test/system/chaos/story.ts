/**
 * What happened around a breach: enough to begin looking, and no more.
 */

import type { Violation } from "./checks/violation.ts";
import type { Ran } from "./run.ts";

const AROUND_MS = 1_500;
const MOST_LINES = 40;

/** The call and everything told around it, in order. */
export function story({ rule, says, op }: Violation, { history, played }: Ran): readonly string[] {
  if (op === undefined) return [`${rule}: ${says}`];
  const from = op.invokedAt - AROUND_MS;
  const to = (op.answer?.endedAt ?? op.invokedAt) + AROUND_MS;
  const told = [
    ...history.events.map(({ at, client, type, says: what }) => ({
      at,
      line: `${client} ${type} ${what}`,
    })),
    ...played.flatMap(({ fault, primary, beganAt, endedAt, soundAt, returned }) => [
      { at: beganAt, line: `FAULT ${fault} (${primary}) begins` },
      { at: endedAt, line: `FAULT ${fault} (${primary}) ends` },
      { at: soundAt, line: `all is sound; ${returned.join(", ")}` },
    ]),
    { at: op.invokedAt, line: `CALL ${op.kind} ${op.id} begins` },
    {
      at: op.answer?.endedAt ?? Infinity,
      line: `CALL ${op.id} ends: ${JSON.stringify(op.answer)}`,
    },
  ].filter(({ at }) => at >= from && at <= to).sort((one, other) => one.at - other.at);
  return [
    `${rule}: ${says}`,
    ...told.slice(0, MOST_LINES).map(({ at, line }) => {
      return `  ${(at - op.invokedAt).toFixed(0).padStart(7)} ms  ${line}`;
    }),
  ];
}
