/**
 * The schemas of the statistics. They list the fields that clients can rely on, and allow others.
 *
 * @module
 */

import { z } from "@hono/zod-openapi";

/** An abridged example for the OpenAPI document. */
const ENDPOINT = {
  id: "a",
  role: "primary",
  circuit: "closed",
  health: "alive",
  score: 100,
  because: [],
  inFlight: 0,
  latencyMs: 1.2,
};

/** The schema of `EndpointStats`. */
export const endpointStatsSchema: z.ZodType = z.looseObject({
  id: z.string(),
  address: z.string().optional(),
  role: z.string(),
  circuit: z.enum(["closed", "open", "halfOpen", "isolated"]),
  health: z.enum(["alive", "suspect", "down"]),
  score: z.number(),
  because: z.array(z.string()),
  inFlight: z.int(),
  latencyMs: z.number(),
  lagMs: z.number().optional(),
  advice: z.string().optional(),
}).openapi("EndpointStats", { example: ENDPOINT });

/** The freshness and the age of the shared state. */
export const sharingSchema: z.ZodObject = z.looseObject({
  state: z.enum(["cold", "fresh", "stale", "lost"]),
  ageMs: z.number().optional(),
});

const changeSchema = z.object({
  endpoint: z.string(),
  change: z.string(),
  agoMs: z.number(),
  because: z.string(),
});

/** The schema of `Stats`, plus the timestamp `at`. */
export const statsSchema: z.ZodType = z.looseObject({
  at: z.number().openapi({ description: "Milliseconds since 1970" }),
  dialect: z.enum(["postgres", "mysql"]),
  endpoints: z.array(endpointStatsSchema),
  total: z.looseObject({ endpoints: z.int(), available: z.int() }),
  primary: z.string().optional(),
  disputed: z.array(z.string()).optional(),
  replacedPrimary: z.object({ id: z.string(), by: z.string(), replica: z.string().optional() })
    .optional(),
  alertMessages: z.record(z.string(), z.string()).optional(),
  epoch: z.number(),
  sharing: sharingSchema.extend({
    changes: z.array(changeSchema).optional(),
    removedHere: z.array(z.string()).optional(),
  }).optional(),
}).openapi("Stats", {
  example: {
    at: 1_798_761_600_000,
    dialect: "postgres",
    endpoints: [ENDPOINT],
    total: { endpoints: 1, available: 1 },
    primary: "a",
    epoch: 1,
  },
});
