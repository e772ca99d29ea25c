/**
 * SASLprep (RFC 4013), which PostgreSQL applies to a password before it makes the SCRAM secret. The tables are those of
 * RFC 3454.
 *
 * @module
 */

/** The characters that are mapped to a space (table C.1.2), and those that are removed (table B.1). */
const SPACE = /[\u00a0\u1680\u2000-\u200b\u202f\u205f\u3000]/g;
const NOTHING = /[\u00ad\u1806\u2060\ufeff]|\u034f|[\u180b-\u180d]|\u200c|\u200d|[\ufe00-\ufe0f]/g;
/**
 * Patterns for the bidirectional check. Right-to-left characters (table D.1) are those in `BLOCKS`, except marks,
 * digits and neutral signs. Left-to-right characters are the letters outside `BLOCKS` (from table D.2). The patterns
 * are strings, because V8 would resolve the Unicode properties of a regex literal at module load, in every new isolate.
 */
const BLOCKS = "[\\u0590-\\u07bf\\ufb1d-\\ufdff\\ufe70-\\ufefc]";
const RIGHT_TO_LEFT =
  `(?![\\p{Mn}\\p{N}\\u060c\\u066a-\\u066c\\u06de\\u06e9\\ufb29\\ufd3e\\ufd3f])${BLOCKS}`;
const LEFT_TO_RIGHT = `(?!${BLOCKS})[\\p{L}\\p{Mc}\\p{Nl}]`;

/**
 * The prohibited code points: tables A.1 (unassigned in Unicode 3.2, for which regular expressions have no property)
 * and C.1.2 to C.9. Run-length encoded in base 36: alternating counts of prohibited and allowed code points, from
 * U+0000.
 */
const RUNS =
  `w 2n y ao 1 i s 2m 2 1r h 1s 2 e g g 4 2 4 1 3 1 5 7 1 1 1 k 1 18 1 13 9 3r 1 1z 1 12 2 2 6 g x 12 2 7 1 13 1 2 6 h 1
n 1 a b r 5 5 n 1 e 1 3 1 1 q 5 m a 3h 1 g 2 f 1 e 2 t 3 r 1h 1e 9b 3 1 1h 2 i 2 5 3 p g 3 1 8 2 2 2 m 1 7 1 1 3 4 2 1
1 7 2 2 2 3 9 1 4 2 1 5 2 l 7 1 2 6 4 2 2 m 1 7 1 2 1 2 1 2 2 1 1 5 4 2 2 3 b 4 1 1 7 f c 3 1 7 1 1 1 3 1 m 1 7 1 2 1
5 2 a 1 3 1 3 2 1 f 1 5 a h 3 1 8 2 2 2 m 1 7 1 2 2 4 2 8 3 2 2 3 8 2 4 2 1 3 4 b h 2 1 6 3 3 1 4 3 2 1 1 1 2 3 2 3 3
3 8 1 3 4 5 3 3 1 4 9 1 f c e 3 1 8 1 3 1 n 1 a 1 5 4 7 1 3 1 4 7 2 9 2 4 a i 2 1 8 1 3 1 n 1 a 1 5 4 7 1 3 1 4 7 2 7
1 1 2 4 a i 2 1 8 1 3 1 n 1 g 4 6 2 3 1 4 9 1 8 2 4 a i 2 1 i 3 o 1 9 1 1 2 7 3 1 4 6 1 1 1 8 i 3 c 1m 4 t 11 2 1 1 2
2 1 1 2 1 6 4 1 7 1 3 1 1 1 1 2 2 1 d 1 3 2 5 1 1 1 6 2 a 2 2 y 20 1 y 6 r 4 8 1 10 1 f 2 1 1c y 1 5 1 2 1 7 3 4 6 q
1y 12 a 15 2 1 4 2i 5 1w 5 2a 6 7 1 1r 1 1 1 4 2 7 1 1 1 4 2 13 1 1 1 4 2 v 1 1 1 4 2 7 1 1 1 4 2 7 1 7 1 n 1 v 1 1 1
4 2 7 1 13 1 j 6 s z 2d c hi a s 3 29 f d 1 7 b n 9 k c d 1 3 1 2 c 2l 3 a m e 2 a 6 2g 8 16 11y 4c 4 2i 6 m 2 6 2 12
2 6 2 8 1 1 1 1 1 1 1 v 2 1h 1 f 1 e 2 6 1 j 2 3 1 9 h o 8 z 4 1 o 2 2 r h i u r l 1n 2 f 7 1d c fz 1d 13 p b l 4f 1
7o 2 2 1 2t 2 a 3b 4 1 4 2 s 1 z 1 1 1 4 3 1 1 7 2 1g 3 o 1 e h s 4 ls ow q 1 2h c 5y 17 1r 1 2e 2 2v 5 14 4 2m 1 14
1k 19 3 10 d 17 3 25 4 1b 1 3b 4 2r 2 v 1 52u 22 g4m 2i wd 3 1j 1fd 8mc 6l8 8e 2 1n 45 7 c 5 5 q 1 5 1 1 1 2 1 2 1 30
x a5 g 1s 2 1i 14 d 3 g g 4 c n 2 a 1 j 1 4 4 5 1 3r 4 5a 3 6 2 6 2 6 2 3 3 7 1 7 lt v 1 4 c r 51 12 2 12 148i 6u a 13
3 21 8 2r f6 2d 1 1z 1 2 2 1 2 2 2 4 1 c 1 1 1 4 1 2 1 1t 1 4 2 8 1 7 1 s 1 4 1 5 1 1 3 7 1 9e 4 82 4 1e 7wg wyf g15
f2`;

/** Normalizes a password for SCRAM. A password that SASLprep prohibits is left unchanged, as in PostgreSQL. */
export function saslprep(password: string): string {
  return /^[ -~]*$/.test(password) ? password : prepare(password);
}

function prepare(password: string): string {
  const mapped = password.replace(SPACE, " ").replace(NOTHING, "");
  // Like PostgreSQL, check for prohibited characters before normalizing. The RFC checks afterwards.
  const characters = Array.from(mapped);
  const runs = RUNS.split(/\s/).map((run) => parseInt(run, 36));
  const isProhibited = (character: string): boolean => {
    let rest = character.codePointAt(0) ?? 0;
    const run = runs.findIndex((length) => (rest -= length) < 0);
    return run === -1 || run % 2 === 0;
  };
  const rightToLeft = new RegExp(RIGHT_TO_LEFT, "u");
  const leftToRight = new RegExp(LEFT_TO_RIGHT, "u");
  const hasOneDirection = !rightToLeft.test(mapped) || (!leftToRight.test(mapped) &&
    [characters[0], characters.at(-1)].every((end = "") => rightToLeft.test(end)));
  const isAllowed = mapped !== "" && hasOneDirection && !characters.some(isProhibited);
  return isAllowed ? mapped.normalize("NFKC") : password;
}
