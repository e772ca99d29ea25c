/**
 * A Worker over the HTTP function of Neon's driver. It serves only single statements.
 *
 * @module
 */

import { neon, neonConfig } from "@neondatabase/serverless";
import { type BenchWorker, singleStatements, workerOver } from "../requests.ts";

const worker: BenchWorker = workerOver((url) => {
  neonConfig.fetchEndpoint = `https://${new URL(url).host}/sql`;
  const sql = neon(url);
  return singleStatements((text, params) => sql.query(text, params));
});

export default worker;
