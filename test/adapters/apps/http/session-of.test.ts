import { Context } from "hono";
import { expect, test } from "vitest";
import { contextOf } from "../../../../adapters/apps/http/session-of.ts";

const executionCtx = { waitUntil() {}, passThroughOnException() {}, props: {} };

test.each([[{}, {}], [{ executionCtx }, { ctx: executionCtx }]])(
  "the execution context is found if there is one, and later errors keep their stack traces: %#",
  (options, expected) => {
    const { stackTraceLimit } = Error;
    const request = new Request("http://localhost/");
    expect(contextOf(new Context(request, { env: {}, ...options }))).toEqual(expected);
    expect(Error.stackTraceLimit).toBe(stackTraceLimit);
  },
);
