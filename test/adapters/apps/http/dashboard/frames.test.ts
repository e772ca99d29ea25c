import { expect, test } from "vitest";
import { createFrameReader } from "../../../../../dashboard/feed/frames.ts";

test("a stream split at any position yields the same server-sent events", () => {
  const text =
    'id: 7\nevent: health\ndata: {"at":1}\n\n: here\n\nevent: stats\r\ndata: a\r\ndata: b\r\n\r\n';
  for (let cut = 0; cut <= text.length; cut++) {
    const take = createFrameReader();
    expect([...take(text.slice(0, cut)), ...take(text.slice(cut))]).toEqual([
      { id: "7", data: '{"at":1}' },
      { id: undefined, data: "a\nb" },
    ]);
  }
});
