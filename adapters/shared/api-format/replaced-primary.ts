/**
 * What the dashboard and `holdfast status` say while only a replaced primary is running.
 *
 * @module
 */

import type { Stats } from "../../../mod.ts";
import { failoverCommand } from "../../../src/model/endpoint.ts";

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
  const command = failoverCommand(by, id);
  if (command === undefined) return { sentences: state };
  return {
    sentences: [
      ...state,
      `If ${by} is gone for good, this chooses ${id} at once, and those writes are lost:`,
    ],
    command,
  };
}
