/**
 * The schema of error responses.
 *
 * @module
 */

import { z } from "@hono/zod-openapi";
import { UsageError } from "../../../../mod.ts";
import type { Problem, ProblemBody } from "../../../shared/api-format/problem.ts";
import { STATUSES } from "../../../shared/api-format/problem-of.ts";
import { REFUSAL_STATUS } from "../refusal.ts";
import { exact } from "./exact.ts";

const CODES = [...new Set([...Object.keys(STATUSES), ...Object.keys(REFUSAL_STATUS)])].toSorted();
const KINDS = [
  "unavailable",
  "disconnected",
  "overloaded",
  "exhausted",
  "timeout",
  "readOnly",
  "conflict",
  "cancelled",
  "aborted",
  "misconfigured",
  "statement",
  "unreplicated",
] as const;
const executed = z.enum(["no", "unknown", "yes"]);

/** `z.int()`, the first use of zod 4 when `holdfast/hono` loads. */
function integer(): z.ZodInt {
  if (z.int !== undefined) return z.int();
  throw new UsageError(
    "holdfast/hono needs zod 4 or later: npm install zod@4 @hono/zod-openapi@1. " +
      'The middleware alone needs neither: import it from "holdfast/hono-middleware"',
  );
}

/** The schema of `ProblemBody`. */
export const problemBodySchema: z.ZodType<ProblemBody> = exact<ProblemBody>(
  z.object({
    error: z.object({
      code: z.enum(CODES as Problem["code"][]),
      message: z.string(),
      executed,
      kind: z.enum(KINDS).optional(),
      endpoint: z.string().optional(),
      attempts: integer().optional(),
      retryAfterMs: z.number().optional(),
      statement: integer().optional(),
      database: z.looseObject({ code: z.string() }).optional(),
      problems: z.array(z.object({ path: z.string(), message: z.string() })).optional(),
    }),
  }).openapi("ProblemBody", {
    example: {
      error: { code: "UNAUTHENTICATED", message: "This token is not known", executed: "no" },
    },
  }),
);
