import { describe, expect, test } from "vitest";
import { parse } from "./args.ts";
import { longestPauseMs } from "./pause.ts";
import type { Op } from "./history.ts";

describe("parse()", () => {
  test("parse() picks a random seed if none is given", () => {
    expect(parse([], () => 7)).toEqual({
      kind: "run",
      options: { minutes: 1, seed: 7, clients: 2, promoter: "holdfast", json: false },
    });
  });

  test("parse() reads all flags", () => {
    const argv = [
      "--minutes",
      "0.5",
      "--seed",
      "3",
      "--clients",
      "1",
      "--by",
      "operator",
      "--json",
    ];
    expect(parse(argv, () => 7)).toEqual({
      kind: "run",
      options: { minutes: 0.5, seed: 3, clients: 1, promoter: "operator", json: true },
    });
  });

  test.each([
    [["--minutes", "0"], "--minutes"],
    [["--minutes", ""], "--minutes"],
    [["--seed", "1.5"], "--seed"],
    [["--clients", "9"], "--clients"],
    [["--by", "me"], "--by"],
    [["--sedd", "1"], "--sedd"],
  ])("parse(%j) names the invalid flag", (argv, said) => {
    const command = parse(argv, () => 7);
    expect(command.kind === "wrong" && command.message).toContain(said);
  });
});

describe("longestPauseMs()", () => {
  const ops = [10, 20, 90, 200].map((at): Op => ({
    id: `${at}`,
    kind: "append",
    invokedAt: at - 1,
    answer: { id: `${at}`, endedAt: at, end: "ok" },
  }));

  test("longestPauseMs() returns the longest gap between acknowledgements, clipped to the range", () => {
    expect(longestPauseMs({ ops, events: [] }, 15, 100)).toBe(70);
    expect(longestPauseMs({ ops, events: [] }, 95, 180)).toBe(85);
  });

  test("longestPauseMs() returns the whole range if it contains no acknowledgement", () => {
    expect(longestPauseMs({ ops, events: [] }, 300, 500)).toBe(200);
  });
});
