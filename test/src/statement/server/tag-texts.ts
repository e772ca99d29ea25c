/** Texts that mean something in SQL, COPY or JSON. Each is a valid column name in both dialects. */
export const SYNTAX_TEXTS: readonly string[] = [
  "it's",
  'a "b"',
  "`c`",
  "d\\",
  "\\'e",
  "f\tg",
  "h\r\ni",
  "\\.",
  "$1",
  "?",
  "??",
  "j.k",
  "); -- l",
  "/* m",
  "null",
  "[n]",
];
