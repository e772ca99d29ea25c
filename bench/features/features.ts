/**
 * All rows of the `features` benchmark, in the order of its table.
 *
 * @module
 */

import type { Feature } from "./feature.ts";
import { BUILDER_FEATURES } from "./rows/builders.ts";
import { BULK_FEATURES } from "./rows/bulk.ts";
import { EXACTLY_ONCE_FEATURES } from "./rows/exactly-once.ts";
import { HTTP_API_FEATURES } from "./rows/http-api.ts";
import { NEON_FEATURES } from "./rows/neon.ts";
import { PLANETSCALE_FEATURES } from "./rows/planetscale.ts";
import { RUNTIME_FEATURES } from "./rows/runtimes.ts";
import { TENANT_FEATURES } from "./rows/tenants.ts";
import { VALUE_FEATURES } from "./rows/values.ts";

export const FEATURES: readonly Feature[] = [
  ...NEON_FEATURES,
  ...PLANETSCALE_FEATURES,
  ...BUILDER_FEATURES,
  ...HTTP_API_FEATURES,
  ...BULK_FEATURES,
  ...VALUE_FEATURES,
  ...TENANT_FEATURES,
  ...EXACTLY_ONCE_FEATURES,
  ...RUNTIME_FEATURES,
];
