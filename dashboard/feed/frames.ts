/**
 * Parses the HTTP API's server-sent events. `EventSource` cannot send an `Authorization` header.
 *
 * @module
 */

/** One server-sent event. */
export interface EventFrame {
  readonly id: string | undefined;
  readonly data: string;
}

/** Creates a parser that takes the stream chunk by chunk, and returns the events that each chunk completes. */
export function createFrameReader(): (chunk: string) => readonly EventFrame[] {
  let rest = "";
  return (chunk) => {
    const blocks = (rest + chunk).replaceAll("\r\n", "\n").split("\n\n");
    rest = blocks.pop() ?? "";
    return blocks.flatMap((block) => readBlock(block) ?? []);
  };
}

function readBlock(block: string): EventFrame | undefined {
  const data = block.match(/(?<=^data: )[^\n]*/gm)?.join("\n");
  return data === undefined ? undefined : { id: /^id: (.*)/m.exec(block)?.[1], data };
}
