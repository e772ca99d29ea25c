import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import {
  readEvents,
  type ServerSentEvent,
} from "../../../../adapters/apps/command/server-sent-events.ts";
import { table } from "../../../../adapters/apps/command/text.ts";
import { escapeControls } from "../../../../src/model/escape-controls.ts";

/** The frames of a text that comes in pieces. */
async function framesIn(pieces: readonly Uint8Array[]): Promise<readonly ServerSentEvent[]> {
  const body = new ReadableStream<Uint8Array>({
    start(controller) {
      for (const piece of pieces) controller.enqueue(piece);
      controller.close();
    },
  });
  const frames: ServerSentEvent[] = [];
  for await (const frame of readEvents(body)) frames.push(frame);
  return frames;
}

describe("readEvents()", () => {
  const text =
    ': here\n\nid: 7\nevent: role\ndata: {"a":"é"}\n\ndata: one\ndata: two\n\nid: 9\n\nda';

  test("yields the same events for any chunk boundaries", async () => {
    const bytes = new TextEncoder().encode(text);
    const cuts = fc.uniqueArray(fc.integer({ min: 1, max: bytes.length - 1 }));
    await fc.assert(fc.property(cuts, async (places) => {
      const ends = [...places.toSorted((one, other) => one - other), bytes.length];
      const pieces = ends.map((end, at) => bytes.slice(ends[at - 1] ?? 0, end));
      expect(await framesIn(pieces)).toEqual([
        { event: "role", data: '{"a":"é"}', id: "7" },
        { event: "message", data: "one\ntwo", id: "7" },
      ]);
    }));
  });
});

describe("table()", () => {
  test("no line exceeds the terminal's width, for any cells", async () => {
    const cells = fc.array(fc.record({ text: fc.string(), alignRight: fc.boolean() }));
    const rows = fc.array(cells, { maxLength: 5 });
    await fc.assert(fc.property(rows, fc.integer({ min: 1, max: 60 }), (given, width) => {
      const lines = table(given, { width, height: 24, hasColours: false }).split("\n");
      for (const line of lines) expect(line.length).toBeLessThanOrEqual(width);
    }));
  });

  test("pads right-aligned cells on the left", () => {
    const rows = [["a", "1"], ["long", "20"]]
      .map(([name = "", number = ""]) => [{ text: name }, { text: number, alignRight: true }]);
    expect(table(rows, { width: Infinity, height: 24, hasColours: false }))
      .toBe("a      1\nlong  20");
  });
});

test("escapeControls() escapes control characters and bidirectional marks, and keeps letters", () => {
  expect(escapeControls("a\x1b[2J\u009b31m\u202eb\r\nc\tä漢")).toBe(
    "a\\u001b[2J\\u009b31m\\u202eb\\u000d\\u000ac\\u0009ä漢",
  );
  const terminal = { width: Infinity, height: 24, hasColours: false };
  expect(table([[{ text: "a\nb\t\x1b" }]], terminal)).toBe("a\\nb\\t\\u001b");
});
