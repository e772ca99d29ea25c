/**
 * Digests, version 1: what is known of a key's work beyond its fingerprint. They follow the JSON of the stored result,
 * one on each line, with a space for 0 and a tab for 1.
 *
 * JSON ignores white space. So processes of releases without digests read the same rows, which they would refuse with
 * another fingerprint or another form of the result, and the table needs no migration. As in `fingerprint-v1.ts`, what
 * this computes must never change.
 *
 * @module
 */

/** Each is a string of hexadecimal digits. A key that an earlier release stored has none. */
export interface Digests {
  /** Of the fingerprint without labels, timeouts and comments, if the work has any. */
  readonly work?: string | undefined;
  /** Of a function's first statement. */
  readonly firstStatement?: string | undefined;
  /** Of the option `request`. */
  readonly request?: string | undefined;
  /** Random, for a run that has to recognise its own commit. It is only compared as a part of the whole text. */
  readonly run?: string | undefined;
}

/** The text to append to a result. Empty without digests. */
export function writeDigests({ work, firstStatement, request, run }: Digests): string {
  const all = [work, firstStatement, request, run];
  return all.slice(0, all.findLastIndex(Boolean) + 1).map((hex = "") => {
    const bits = Array.from(
      hex,
      (digit) => Number.parseInt(digit, 16).toString(2).padStart(4, "0"),
    );
    return `${bits.join("").replaceAll("0", " ").replaceAll("1", "\t")}\n`;
  }).join("");
}

/** The digests at the end of a stored result. */
export function readDigests(outcome = ""): Digests {
  const lines = outcome.slice(outcome.trimEnd().length).split("\n");
  const [work, firstStatement, request] = lines.map((line) => {
    const bits = line.replaceAll(" ", "0").replaceAll("\t", "1");
    return bits.match(/[01]{4}/g)?.map((four) => Number.parseInt(four, 2).toString(16)).join("");
  });
  return { work, firstStatement, request };
}
