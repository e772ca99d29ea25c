/** The project has only a current Bun, so these tests give Node a version of it. */

import { afterEach, describe, expect, test, vi } from "vitest";
import { connect } from "../../../../adapters/connectors/postgres/mod.ts";
import { scripted } from "../../../../adapters/connectors/scripted/mod.ts";
import { webRuntime } from "../../../../adapters/shared/runtimes/web.ts";
import { createHoldfastOn } from "../../../../mod.ts";
import { createHoldfast as createCore } from "../../../../src/entries/core.ts";

afterEach(() => void vi.unstubAllGlobals());

const options = () => ({ endpoints: [{ id: "a", connector: scripted() }] });

describe.each(Object.entries({
  connect: () => connect(scripted()),
  createHoldfastOn: () => createHoldfastOn(webRuntime, options()),
  "holdfast/core": () => createCore(options()),
}))("%s", (_, create) => {
  test.each(["0.8.1", "1.2.23", "1.3.14"])("refuses Bun %s", (version) => {
    vi.stubGlobal("Bun", { version });
    expect(create).toThrow(/^Bun \d.* Install Bun 1\.4 or later$/);
  });

  test.each(["1.4.0", "1.30.6", "2.0.0"])("accepts Bun %s", async (version) => {
    vi.stubGlobal("Bun", { version });
    await expect(create().close()).resolves.toBeUndefined();
  });
});
