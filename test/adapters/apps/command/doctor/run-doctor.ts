/**
 * Looks at servers as the command does, and does what it says.
 *
 * @module
 */

import { diagnose, type Diagnosis } from "../../../../../adapters/apps/command/doctor/doctor.ts";
import type { Application } from "../../../../../adapters/apps/command/doctor/facts.ts";
import type { FindingCode } from "../../../../../adapters/apps/command/doctor/findings/all.ts";
import type { ClusterNode } from "../../../../support/cluster/mod.ts";

/** What came of it, in short. */
export interface Examined extends Diagnosis {
  /** The codes of problems and advice: what there is to do. */
  readonly open: readonly FindingCode[];
  readonly notes: readonly FindingCode[];
}

/** As the command does it, within this process: a new one for each look would take longer than the look. */
export async function examined(
  urls: string | readonly string[],
  application: Partial<Application> = {},
): Promise<Examined> {
  const all = typeof urls === "string" ? [urls] : urls;
  const diagnosis = await diagnose(all, { processes: undefined, pool: 10, ...application });
  const codes = (isNote: boolean): FindingCode[] =>
    diagnosis.findings.filter(({ level }) => (level === "note") === isNote).map(({ code }) => code);
  return { ...diagnosis, open: codes(false), notes: codes(true) };
}

/** The same URL for another role. */
export function asRole(role: string, url: string): string {
  return Object.assign(new URL(url), { username: encodeURIComponent(role) }).href;
}

/** Runs a finding's commands as they were printed, but for what `fill` puts in place of `…`. */
export async function follow(
  { findings }: Examined,
  code: FindingCode,
  node: ClusterNode,
  fill: (command: string) => string = (command) => command,
): Promise<void> {
  const found = findings.find((one) => one.code === code);
  if (found?.commands === undefined) throw new Error(`There is no "${code}" with commands`);
  const statements = fill(found.commands.join("\n")).split(/;(?:\n|$)/);
  // `alter system` wants to be alone.
  for (const statement of statements.filter((text) => text !== "")) await node.query(statement);
}
