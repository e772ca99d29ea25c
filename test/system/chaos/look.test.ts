import { describe, expect, test } from "vitest";
import { type Look, streams } from "./look.ts";
import type { Post } from "./ring.ts";

function lookAt(name: string, said: Partial<Look>): Look {
  const post = { node: { name } } as Post;
  return { post, role: "standby", standbys: [], synchronous: "", ...said };
}

describe("streams() for a standby that the primary lists as streaming", () => {
  const primary = lookAt("b", { role: "primary", timeline: 6, standbys: ["a", "c"] });

  test("is true if the standby receives the primary's timeline", () => {
    expect(streams(lookAt("c", { timeline: 6 }), primary)).toBe(true);
  });

  // Seed 105, twice: an old primary with more than the new one began from starts to stream ten times a second, is
  // told that its timeline ends, and was taken for mended. Then it was missed for 120 s ("a follow b").
  test("is false if the standby is still on an older timeline", () => {
    expect(streams(lookAt("a", { timeline: 5 }), primary)).toBe(false);
  });

  test("is false if the standby reports no timeline", () => {
    expect(streams(lookAt("a", {}), primary)).toBe(false);
  });
});
