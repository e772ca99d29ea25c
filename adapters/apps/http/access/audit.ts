/**
 * Reports operator actions to `options.audit` and to the event streams.
 *
 * @module
 */

import { isHoldfastError } from "../../../../mod.ts";
import type { HttpApi } from "../http-api.ts";
import type { AdminAction, AuditRecord } from "../events/audit.ts";
import { Refusal, toProblem } from "../refusal.ts";
import type { Caller } from "./scope.ts";

/** An operator action, with its caller and its target endpoint. */
export interface AuditedAction {
  readonly caller: Caller;
  readonly action: AdminAction;
  readonly target?: string | undefined;
}

/** Runs `work`, and emits an audit record of its success or failure. */
export async function withAudit<T>(
  api: HttpApi,
  audited: AuditedAction,
  work: () => T | Promise<T>,
): Promise<T> {
  const { caller, action, target } = audited;
  const emit = (result: Pick<AuditRecord, "outcome" | "code">): void => {
    const record = {
      who: caller.name,
      action,
      ...(target === undefined ? {} : { target }),
      ...result,
    };
    api.hub.audit(record);
    try {
      api.options.audit?.(record);
    } catch (error) {
      // A failing audit callback must not replace the action's own result or error.
      api.report(error);
    }
  };
  let value: T;
  try {
    value = await work();
  } catch (error) {
    emit({ outcome: "failed", code: toProblem(error).problem.code });
    // As a `Refusal`, a usage error gets status 409 instead of 400: the request is valid, but conflicts with the state
    // of the endpoints.
    throw isHoldfastError(error) && error.code === "USAGE"
      ? new Refusal("USAGE", error.message)
      : error;
  }
  emit({ outcome: "done" });
  return value;
}
