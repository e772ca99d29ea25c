/** Shrinks, groups and prints the differences that histories have shown. */

import { formatHistory, type History } from "./history.ts";
import { type Finding, play } from "./play.ts";

/** Simplifies the history for as long as it shows the same kind of difference. */
export async function shrink(finding: Finding): Promise<Finding> {
  for (const history of simpler(finding.history)) {
    const again = (await play(history)).find(({ kind }) => kind === finding.kind);
    if (again !== undefined) return shrink(again);
  }
  return finding;
}

function* simpler(history: History): Generator<History> {
  const { steps, servers } = history;
  for (const count of [2, 1]) {
    for (let at = 0; at + count <= steps.length; at++) {
      yield { ...history, steps: steps.toSpliced(at, count) };
    }
  }
  if (servers > 1) yield { ...history, servers: servers - 1 };
  if (history.roundTripMs !== undefined) yield { ...history, roundTripMs: undefined };
  for (const [at, step] of steps.entries()) {
    if (step.isBrief) yield { ...history, steps: steps.with(at, { ...step, isBrief: false }) };
  }
}

/** For each kind, the finding with the shortest history, and all seeds that show it. */
export function byKind(findings: readonly Finding[]): { shortest: Finding; seeds: number[] }[] {
  return [...new Set(findings.map(({ kind }) => kind))].toSorted().map((kind) => {
    const group = findings.filter((one) => one.kind === kind);
    return {
      shortest: group.reduce((best, one) =>
        one.history.steps.length < best.history.steps.length ? one : best
      ),
      seeds: [...new Set(group.map(({ history }) => history.seed))],
    };
  });
}

export function formatFinding({ kind, detail, history }: Finding): string {
  return `${kind}\n  ${detail}\n  HOLDFAST_HISTORY="${formatHistory(history)}"`;
}
