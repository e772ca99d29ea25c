import { expect, test } from "vitest";
import { changed } from "../../../../adapters/connectors/scripted/mod.ts";
import { errorOf, soloStage } from "../../../support/stage/mod.ts";

test("the error of an exactlyOnce write that crashes its server names the crashes once", async () => {
  const s = soloStage();
  await s.clock.runUntil(s.db.query("select 1"));
  s.a.answer = (text) => {
    if (!text.includes("report")) return changed(0);
    s.clock.after(400, () => s.a.die());
    s.clock.after(900, () => s.a.revive());
    return "silence";
  };
  const error = await errorOf(s, s.db.query("update report set n = 1", [], { exactlyOnce: true }));
  expect(error.code).toBe("AMBIGUOUS_WRITE");
  expect(error.message.match(/\(a, a\)/g)).toHaveLength(1);
});
