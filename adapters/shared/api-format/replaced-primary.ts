/**
 * What the dashboard and `holdfast status` say while only a replaced primary is running.
 *
 * @module
 */

import type { Stats } from "../../../mod.ts";
import { declaredId } from "../../../src/model/endpoint.ts";

export interface OperatorAdvice {
  readonly sentences: readonly string[];
  readonly command?: string;
}

export function replacedPrimaryAdvice({ replacedPrimary }: Stats): OperatorAdvice | undefined {
  if (!replacedPrimary) return undefined;
  const { id, by } = replacedPrimary;
  const state = [
    `${id} runs as a primary, but ${by} has replaced it: it lacks what was written to ${by} since.`,
    `Bring ${by} back. By default ${id} gets no calls until ${by} has been away for ten minutes.`,
  ];
  const [to, from] = [declaredId(id), declaredId(by)];
  // A failover cannot name one host of an endpoint.
  if (to === from) return { sentences: state };
  return {
    sentences: [
      ...state,
      `If ${by} is gone for good, this chooses ${id} at once, and those writes are lost:`,
    ],
    command: `npx holdfast failover ${shellWord(to)} --from ${shellWord(from)}`,
  };
}

function shellWord(id: string): string {
  return /^[\w.:-]+$/.test(id) ? id : `'${id.replaceAll("'", "'\\''")}'`;
}
