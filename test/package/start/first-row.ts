/** A program that prints the functions of holdfast that run from its import to the first row. Its argument is a URL. */

import { Session } from "node:inspector/promises";

const ROOT = new URL("../../../", import.meta.url).href;

const inspector = new Session();
inspector.connect();
await inspector.post("Profiler.enable");
await inspector.post("Profiler.startPreciseCoverage", { callCount: true });
const [url = "", platform] = process.argv.slice(2);
const isWorker = platform === "worker";
if (isWorker) Object.defineProperty(navigator, "userAgent", { value: "Cloudflare-Workers" });
const { connect } = await import("../../../adapters/connectors/postgres/mod.ts");
// Time stands still, so that a busy machine runs the same functions.
performance.now = () => 1_000;
Object.assign(globalThis, { setTimeout: () => 0 });
const db = isWorker ? connect(url).session({ ctx: { waitUntil() {} } }) : connect(url);
await db.query("select id, name, at from first_row where id = $1", [1]);

const { result } = await inspector.post("Profiler.takePreciseCoverage");
const ran = result.flatMap((script) => {
  const file = script.url.replace(ROOT, "");
  if (!/^(?:src|adapters)\//.test(file)) return [];
  // The range that starts at 0 is the module itself.
  return script.functions.filter(({ ranges: [whole] }) => whole?.count && whole.startOffset > 0)
    .map(({ functionName: name }) => ({ file, name }));
});
process.stdout.write(JSON.stringify(ran), () => process.exit());
