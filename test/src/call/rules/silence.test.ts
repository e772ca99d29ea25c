import { expect, test } from "vitest";
import { decideSilence, type Finding } from "../../../../src/call/rules/silence.ts";

const FINDINGS: readonly Finding[] = [
  "slow",
  "reported",
  "overdue",
  "silent",
  "connectionLost",
  "leftBehind",
  "superseded",
  "replaced",
];
const SENT = {
  isSent: true,
  mayProveUnsent: false,
  isRepeatable: true,
  mayCopy: false,
  mayStartAgain: true,
  isFirstTry: true,
  hasAlternative: true,
  awaitsWake: false,
};

const leadingTo = (decision: string, facts: object): string =>
  FINDINGS.filter((finding) => decideSilence(finding, { ...SENT, ...facts }) === decision).join(
    " ",
  );

test.each([
  ["a write", "replaced", { isRepeatable: false }],
  ["a write that a proxy may not have passed on", "", {
    isRepeatable: false,
    mayProveUnsent: true,
  }],
  ["a read behind that proxy", "silent connectionLost leftBehind superseded replaced", {
    mayProveUnsent: true,
  }],
  ["a read", "silent connectionLost leftBehind superseded replaced", {}],
  ["a read with no other server", "connectionLost leftBehind superseded replaced", {
    hasAlternative: false,
  }],
  [
    "a copied read whose database may be waking up",
    "connectionLost leftBehind superseded replaced",
    {
      awaitsWake: true,
    },
  ],
  ["a retry", "silent leftBehind superseded replaced", { isFirstTry: false }],
  ["a call that cannot start again", "superseded replaced", { mayStartAgain: false }],
])("%s that was sent is given up only for: %s", (_, findings, facts) => {
  expect(leadingTo("giveUp", facts)).toBe(findings);
});

test("a call that was not sent waits only for a server that is slow, or silent and the only one", () => {
  const unsent = { isSent: false, isRepeatable: false };
  expect(leadingTo("wait", unsent)).toBe("slow");
  expect(leadingTo("wait", { ...unsent, hasAlternative: false })).toBe("slow silent");
});

test("only a read that may run twice is copied, and not for being slow", () => {
  expect(leadingTo("copy", { mayCopy: true })).toBe("reported overdue");
  expect(leadingTo("copy", {})).toBe("");
});
