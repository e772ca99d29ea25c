/**
 * The zod schemas for the statement and result types of `adapters/shared/api-format/statement.ts`.
 *
 * @module
 */

import { z } from "@hono/zod-openapi";
import type {
  QueryBody,
  ResultBody,
  TransactionBody,
  TransactionResultBody,
} from "../../../shared/api-format/statement.ts";
import { exact } from "./exact.ts";

const tags = z.record(z.string(), z.string());
const mode = z.enum([
  "primary",
  "primaryPreferred",
  "secondary",
  "secondaryPreferred",
  "nearest",
  "replica",
  "replicaPreferred",
]);
const readPreference = z.union([
  mode,
  z.strictObject({
    mode,
    tags: z.union([tags, z.array(tags)]).optional(),
    latencyWindowMs: z.number().min(0).optional(),
    maxLagMs: z.number().min(0).optional(),
  }),
]);
const timeoutMs = z.number().min(1).max(2_147_483_647);
const params = z.array(z.unknown());
const typed = z.boolean().optional().describe("Reserved for `holdfast/remote`.");
const key = z.string().min(1).max(200);

const statement = z.strictObject({ statement: z.string().min(1), params: params.optional() });

/** The request body of `POST /query` and `POST /execute`. */
export const querySchema: z.ZodType<QueryBody> = exact<QueryBody>(
  statement.extend({
    raw: z.boolean().optional(),
    typed,
    readPreference: readPreference.optional(),
    timeoutMs: timeoutMs.optional(),
    idempotent: z.boolean().optional(),
    idempotencyKey: key.optional(),
  }).openapi("QueryBody", {
    example: { statement: "select name from users where id = $1", params: [1] },
  }),
);

/** The request body of `POST /transaction`. */
export const transactionSchema: z.ZodType<TransactionBody> = exact<TransactionBody>(
  z.strictObject({
    statements: z.array(statement).min(1).max(1_000),
    raw: z.boolean().optional(),
    typed,
    readOnly: z.boolean().optional(),
    isolation: z.enum(["read committed", "repeatable read", "serializable"]).optional(),
    deferrable: z.boolean().optional(),
    readPreference: readPreference.optional(),
    timeoutMs: timeoutMs.optional(),
    idempotencyKey: key.optional(),
  }).openapi("TransactionBody", {
    example: {
      statements: [
        { statement: "update accounts set balance = balance - $1 where id = $2", params: [5, 1] },
        { statement: "update accounts set balance = balance + $1 where id = $2", params: [5, 2] },
      ],
    },
  }),
);

const RESULT = {
  kind: "rows",
  rows: [{ name: "Ann" }],
  fields: [{ name: "name", type: 25 }],
  rowsAffected: 0,
  servedBy: "b",
  attempts: 1,
  elapsedMs: 1.8,
} as const;

const result = z.looseObject({
  kind: z.enum(["rows", "command"]),
  rows: z.array(z.unknown()),
  fields: z.array(z.looseObject({ name: z.string(), type: z.number() })),
  rowsAffected: z.int(),
  lastInsertId: z.union([z.string(), z.number()]).optional(),
  servedBy: z.string(),
  attempts: z.int(),
  elapsedMs: z.number(),
  recovered: z.literal(true).optional(),
}).openapi("ResultBody", { example: RESULT });

/** The response body of `POST /query` and `POST /execute`. */
export const resultSchema: z.ZodType<ResultBody> = exact<ResultBody>(result);

/** The response body of `POST /transaction`. */
export const transactionResultSchema: z.ZodType<TransactionResultBody> = exact<
  TransactionResultBody
>(
  z.object({ results: z.array(result) }).openapi("TransactionResultBody", {
    example: { results: [RESULT] },
  }),
);
