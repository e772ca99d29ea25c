import { expect, test, vi } from "vitest";
import { postgres } from "../../../../../adapters/connectors/postgres/mod.ts";

test("a Hyperdrive binding without the cached option logs one warning", () => {
  const warn = vi.spyOn(console, "warn").mockImplementation(() => {});
  const hyperdrive = { connectionString: "postgres://u:p@127.0.0.1:9/postgres" };
  for (const cached of [true, false]) postgres({ hyperdrive, cached });
  postgres("postgres://a/b");
  expect(warn).not.toHaveBeenCalled();
  expect(postgres({ hyperdrive }).problems).toEqual([]);
  postgres({ hyperdrive });
  expect(warn).toHaveBeenCalledOnce();
  expect(warn.mock.calls[0]?.[0]).toContain("cached: false");
  warn.mockRestore();
});
