/**
 * Where each of the repository's documented commands is run. `commands.test.ts` compares these lists with the documents.
 *
 * @module
 */

import { PARTS } from "../../../bench/args.ts";

/** The commands that only CI runs, each with the file that runs it. */
export const IN_CI: Readonly<Record<string, string>> = {
  "npm run check": ".ci/run",
  "npm run test:all": ".ci/run",
  "npm run demo -- --serve": "test/package/examples/serve.test.ts",
  "npm run test:hosted": "test/system/hosted/postgres.test.ts",
  "npm run cluster": "test/package/docs/rehearsal.test.ts",
  "npm run dev": "test/system/workerd/wrangler.test.ts",
};

/** What `npm run test:commands` runs, shortened where possible. Seeds are fixed, so that a failure repeats. */
export const BEFORE_RELEASE: readonly string[] = [
  "npm run demo",
  "npm test",
  "npm test -- test/src/time -t smooth",
  "npm test -- test/system/scenario -u",
  "npx vitest run test/adapters/shared/postgres/types/page.test.ts -u",
  "npm run fmt",
  "npm run api",
  "npm run dashboard",
  "npm run sizes",
  "npm run hints",
  "npm run lock",
  "npm run simulate -- --failovers 100 --seed 1",
  "npm run simulate -- --seconds 3 --restores",
  "npm run simulate -- --seconds 3 --platform",
  "npm run simulate -- --quotas --hours 2 fresh object",
  "npm run simulate -- --one-call --hyperdrive 1/s",
  "npm run differential -- --minutes 0.2 --seed 1 --keep-going",
  "npm run differential -- --surface pool --topology direct --seed 123",
  "npm run chaos -- --minutes 0.3 --seed 7",
  "npm run test:properties -- --rounds 1 --seed 1 test/src/pool/rules",
  "npm run test:latest",
  "npm run test:versions",
  "npm run test:matrix -- --write",
  "npm run test:platforms -- --event kill --way haproxy",
  "npm run test:platforms -- --update",
  "npm run test:platforms -- --default-timing --update",
  "npm run test:fleet -- --event frozen --setup node-redis --distance near",
  "npm run test:fleet -- --event lagging --setup readme",
  "npm run test:fleet -- --event wal-archiver --screenshots",
  "npm run test:fleet -- --measure --update --setup workerd --distance near",
  "npm run test:operator",
  "npm run test:incidents -- --incident sequelize",
  ...PARTS.map((part) => `npm run bench -- --quick --only ${part}`),
  "npm run bench -- --quick --only streams --runtime node --json",
  "npm run bench -- --quick --only workloads --section node",
  "npm run bench -- --quick --only workloads --section node --workload transaction",
];
