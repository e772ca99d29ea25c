/**
 * The templates of all findings, by their stable codes. `--json` prints each finding with `code`, `level`, `servers`,
 * `says`, `advice` and `commands`.
 *
 * `<name>` is a placeholder. A key `code/variant` is an alternative template for the same code.
 *
 * @module
 */

import { ACCESS } from "./access.ts";
import { REPLICATION } from "./replication.ts";
import { ROLES } from "./roles.ts";
import { SERVERS } from "./servers.ts";

/** `problem`: calls fail or will fail. `advice`: the setup works but could be improved. `note`: information only. */
export type FindingLevel = "problem" | "advice" | "note";

/** A finding's texts: the observation (`says`), the remedy (`advice`), and the commands that apply the remedy. */
export interface FindingTemplate {
  readonly level: FindingLevel;
  readonly says: string;
  readonly advice?: string | undefined;
  readonly commands?: readonly string[] | undefined;
}

/** Within each level, the report lists findings in this order. */
export const TEMPLATES: typeof ACCESS & typeof ROLES & typeof REPLICATION & typeof SERVERS = {
  ...ACCESS,
  ...ROLES,
  ...REPLICATION,
  ...SERVERS,
};

export type TemplateName = keyof typeof TEMPLATES;

/** A finding's code. Scripts depend on the codes, so they must not change. */
export type FindingCode = Exclude<TemplateName, `${string}/${string}`>;
