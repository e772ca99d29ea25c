/**
 * What an operator can do while the primary is away, and a server that lacks its writes runs as a primary. Errors, the
 * dashboard and `holdfast status` give the same advice.
 *
 * @module
 */

import { failoverCommand } from "./endpoint.ts";

/** The servers concerned, as in `Stats.replacedPrimary`. */
export interface ReplacedPrimary {
  readonly id: string;
  readonly by: string;
  readonly replica?: string;
}

/** One sentence, and the command that it leads up to. */
export interface AdviceStep {
  readonly text: string;
  readonly command?: string;
}

/** What is so, and then the ways out, the safest first. */
export function replacedPrimaryAdvice({ id, by, replica }: ReplacedPrimary): readonly AdviceStep[] {
  const isGone = `If ${by} is gone for good`;
  const choice = failoverCommand(by, id);
  const lastResort = replica === undefined ? isGone : "As a last resort";
  return [
    { text: `${id} runs as a primary, but gets no calls: it lacks what was written to ${by}.` },
    { text: `Bring ${by} back, which loses nothing.` },
    ...(replica === undefined ? [] : [promotion(`${isGone}, stop ${id}`, by, replica)]),
    choice === undefined
      ? { text: `${lastResort}, remove ${by} from the URL. Those writes are then lost.` }
      : { text: `${lastResort}, choose ${id}, which loses those writes:`, command: choice },
  ];
}

/** Beside a running copy, a promotion would begin a second timeline of the same number. So that server is stopped first. */
function promotion(opening: string, primary: string, replica: string): AdviceStep {
  const text = `${opening} and promote the replica ${replica}, which has those writes`;
  const command = failoverCommand(primary, replica);
  return command === undefined ? { text: `${text}.` } : {
    text: `${text}. Use pg_promote() or your platform, or with the grants for a failover:`,
    command,
  };
}
