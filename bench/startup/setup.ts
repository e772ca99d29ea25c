/**
 * What the processes and the Workers of the `startup` benchmark have in common.
 *
 * @module
 */

import { run } from "../../scripts/step.ts";

export const DRIVERS = ["holdfast", "postgres.js 4"] as const;
export type Driver = typeof DRIVERS[number];

/** One driver's program, built and started in one way. */
export interface Setup {
  /** The table's row. */
  readonly title: string;
  readonly driver: Driver;
  /** The size of a Worker. */
  readonly bytes?: number | undefined;
  /** Starts the program anew, and resolves to the milliseconds until its first row. */
  readonly start: () => Promise<number>;
}

/** The statement of the README's Worker. The table is empty. */
export const SELECT = "select count(*) from visits";

/** Throws unless a program's output is the result of {@link SELECT}. */
export function checkRows(output: string): void {
  if (!/^\[\{"count":"?0"?\}\]$/.test(output.trim())) {
    throw new Error(`No row: ${output.slice(0, 300)}`);
  }
}

/** Runs a command whose arguments have no spaces, and throws its output if it fails. */
export async function runIn(folder: string, line: string): Promise<void> {
  const [command = "", ...args] = line.split(" ");
  const { code, stdout, stderr } = await run(command, args, folder);
  if (code !== 0) throw new Error(`${line}: ${stderr}${stdout}`);
}
