/** A call keeps its process alive until it has settled, and no longer, even without a socket. */

import { execFile } from "node:child_process";
import process from "node:process";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { expect, test } from "vitest";

const CHILD = fileURLToPath(new URL("waiting-child.ts", import.meta.url));

test.for(
  [
    ["a new connection", "answered"],
    ["a full pool", "failed"],
    ["a silent server", "failed"],
    ["a dead server", "failed"],
  ] as const,
)("beside a reserved connection, a call waits for %s", async ([wait, outcome], { signal }) => {
  const { stdout } = await promisify(execFile)(process.execPath, [CHILD, wait], { signal });
  expect(stdout).toContain(outcome);
});
