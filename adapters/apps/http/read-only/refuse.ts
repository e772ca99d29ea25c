/**
 * Rejects a read-only caller's writes before they reach the database.
 *
 * @module
 */

import { type Classification, classify, type Stats } from "../../../../mod.ts";
import { Refusal } from "../refusal.ts";

/**
 * The limits of the classification cache, which holds at most 2 MB of statement texts per dialect. A full cache is
 * cleared, and a longer text is not cached.
 */
const MAX_TEXTS = 256;
const MAX_TEXT_LENGTH = 4_096;
const cached: Partial<Record<Stats["dialect"], Map<string, Classification>>> = {};

/**
 * Classifies a statement, with a cache separate from the client's. The client's classifications treat the functions in
 * its option `classify.readingFunctions` as reads, and that option must not widen a token's permissions.
 */
function classifyCached(text: string, dialect: Stats["dialect"]): Classification {
  const byText = cached[dialect] ??= new Map<string, Classification>();
  const known = byText.get(text);
  if (known !== undefined) return known;
  const classification = classify(text, { dialect });
  if (byText.size === MAX_TEXTS) byText.clear();
  if (text.length <= MAX_TEXT_LENGTH) byText.set(text, classification);
  return classification;
}

/**
 * Returns the classification of a single statement that may be a read, and throws a `Refusal` for any other text. The
 * security boundary is the read-only transaction in which the statement later runs. This check also refuses operations
 * that a read-only transaction allows: COPY to a program, and access to files, other servers or session state.
 */
export function refuseWrite(text: string, dialect: Stats["dialect"]): Classification {
  const classification = classifyCached(text, dialect);
  const { statements, intent, because, queryType, feared } = classification;
  if (statements !== 1) {
    const content = statements === 0 ? "nothing" : "several statements";
    throw new Refusal(
      "NOT_ALLOWED",
      `This token may run one statement at a time; the text holds ${content}`,
    );
  }
  // `feared` means that the only possible write is a call of an unknown function. A SELECT of that kind is allowed: if
  // the function does write, the read-only transaction rejects the write.
  const isUncertainSelect = feared === true && queryType === "select";
  if (intent !== "read" && !isUncertainSelect) {
    // `because` is a keyword or a phrase, so it cannot continue the sentence.
    throw new Refusal(
      "NOT_ALLOWED",
      `This token may only read, and the statement is not a plain read (${because}): use a token with the scope "write"`,
    );
  }
  if (queryType === "copy") throw new Refusal("NOT_ALLOWED", "This token may not run COPY");
  return classification;
}
