import { blocksIn } from "./blocks.ts";

/** The text of the block that begins with the comment `// name`, without that line. */
export function fileIn(page: string, name: string): string {
  const title = `// ${name}\n`;
  const block = blocksIn(page).find(({ text }) => text.startsWith(title));
  if (block === undefined) throw new Error(`${page} has no block for ${name}`);
  return block.text.slice(title.length);
}
