/**
 * Learns parameter types from complete statements, because Hyperdrive may hang on a Describe without an Execute
 * (github.com/cloudflare/cloudflare-docs/pull/33555).
 *
 * A statement that can be undone is tried with assumed types: a read, or one in a transaction, after a savepoint. Its
 * response names the actual types, and its outcome counts only if they give the same encoding. The savepoint is
 * released in front of the next statement. Any other statement is sent under EXPLAIN first.
 *
 * On a direct connection, only a read in a transaction is tried, in place of the server's check (`type-check.ts`).
 *
 * @module
 */

import { quietly } from "../../../../../src/model/quietly.ts";
import { transactionCommand } from "../../../../../src/statement/transaction-control.ts";
import type { TypeMap } from "../../../../shared/postgres/types/type-map.ts";
import { isQuery } from "../../../../shared/postgres/sql/preparable.ts";
import type { Step } from "../step.ts";
import { encode } from "./encode.ts";
import type { Pipeline } from "../pipeline.ts";
import type { Descriptions } from "./descriptions.ts";
import { canBeGuessed, isPlain } from "./parameter-types.ts";
import { Plan, type Statement } from "./plan.ts";
import { MAX_SAVEPOINTS } from "../limits.ts";

export const EXPLAIN = "explain ";

/** A trial's savepoint is the newest, so these commands end it too. */
export function endsSavepoint(text: string): boolean {
  const command = transactionCommand(text, "postgres");
  return command === "commit" || command === "rollback" || command === "rollback to" ||
    command === "release";
}

/** The connection state on which a trial depends. */
export interface TrialContext {
  readonly pipeline: Pick<Pipeline, "inTransaction" | "trialSavepoints">;
  readonly types: TypeMap;
  readonly descriptions: Descriptions;
  readonly now: number;
}

/**
 * The plan that replaces a Describe. `untyped`: the values whose type is not declared. Returns `undefined` for a
 * statement that can be neither undone nor explained, such as a CALL outside a transaction.
 */
export function asTrial(
  step: Step,
  described: Plan,
  untyped: readonly unknown[],
  { pipeline, types, descriptions, now }: TrialContext,
): Plan | undefined {
  const statement = described.statement as Statement; // a Describe has one
  const { key, description } = statement;
  const hasSavepoint = pipeline.inTransaction;
  const cached = descriptions.find(key, step.params, now)?.types;
  const mayTry = step.options.safety === "read" ||
    (hasSavepoint && !types.isCustom && (cached !== undefined || untyped.every(isRarelyMisread)));
  // The end of a subtransaction restores this setting.
  const setsMode = [step.text, ...step.params].some((one) =>
    typeof one === "string" && /transaction_read_only/i.test(one)
  );
  const values = mayTry && !setsMode && pipeline.trialSavepoints < MAX_SAVEPOINTS
    ? quietly(() => encode(step, described, types, cached ?? description.hints))
    : undefined;
  if (!values && !isQuery(step.text)) return undefined;
  if (values && hasSavepoint) pipeline.trialSavepoints++;
  const plan = new Plan(values ? "tried" : "explained", "certain", statement, described.declared);
  step.values = values ?? step.params.map(() => null);
  plan.trial = { values: step.values, hasSavepoint };
  return plan;
}

/** Whether a wrong guess nearly always fails at the Bind. A write that is undone later has advanced its sequences. */
function isRarelyMisread(value: unknown): boolean {
  if (Array.isArray(value)) {
    return value.length > 0 &&
      value.every((one) => typeof one !== "boolean" && canBeGuessed(one, true));
  }
  return canBeGuessed(value, true) || value instanceof Uint8Array || isPlain(value as object);
}

/** Whether the step was tried with the values that its actual types require. */
export function wasRight(step: Step, plan: Plan, types: TypeMap): boolean {
  const textOf = (value: unknown): unknown => typeof value === "number" ? `${value}` : value;
  return plan.mode === "tried" &&
    quietly(() =>
        encode(step, plan, types).every((value, i) =>
          textOf(value) === textOf(plan.trial?.values[i])
        )
      ) === true;
}
