/**
 * Values of every type that PostgreSQL knows, and of types that people make themselves. `server.ts` holds the list
 * against `pg_type`, so that no type can be forgotten.
 */

/** What the types below are made of; run once in a database of its own. */
export const OWN_TYPES = `
  create extension if not exists citext;
  create extension if not exists hstore;
  create extension if not exists ltree;
  create extension if not exists cube;
  create type mood as enum ('sad', 'ok', 'so, so', '"odd" \\', 'NULL', '{}', '');
  create domain positive as int check (value > 0);
  create domain label as text;
  create domain moment as timestamptz;
  create domain scores as int[];
  create domain moods as mood[];
  create domain percent as numrange;
  create type pair as (a int, b text);
  create type nested as (inner_pair pair, list text[]);
  create type span as range (subtype = float8);
  create function colon_in(cstring) returns colon language internal immutable strict as 'point_in';
  create function colon_out(colon) returns cstring language internal immutable strict as 'point_out';
  create type colon (input = colon_in, output = colon_out, internallength = 16, alignment = double,
    delimiter = ':');`;

/** Texts that a careless reader takes for syntax. */
const TEXTS = [
  "grüße 🐘",
  "",
  "NULL",
  "null",
  "{}",
  "{a,b}",
  "a,b",
  `"q" \\ '`,
  " x ",
  "line\nbreak\t",
];

/** Type → its values as PostgreSQL reads them. What cannot be read is an expression behind `=`. */
export const SAMPLES: Readonly<Record<string, readonly string[]>> = {
  bool: ["t", "f"],
  bytea: ["\\x00ff10", "\\x", "\\x5c78"],
  char: ["a", "", "\\", "{"],
  name: ["grüße", "NULL", ""],
  text: TEXTS,
  varchar: TEXTS,
  bpchar: ["ab ", "", "ü"],
  int2: ["-32768", "32767"],
  int4: ["-2147483648", "0", "2147483647"],
  int8: ["9007199254740993", "-9223372036854775808", "1"],
  numeric: [
    "1.50",
    "-0.00",
    "123456789012345678901234567890.123456789",
    "NaN",
    "Infinity",
    "1e-20",
  ],
  float4: ["1.5", "-0", "NaN", "Infinity", "-Infinity", "3.4e38", "0.1"],
  float8: ["0.1", "-0", "NaN", "Infinity", "-Infinity", "5e-324", "1.7976931348623157e308"],
  money: ["1234.50", "-0.01"],
  date: ["2026-11-23", "infinity", "-infinity", "0044-03-15 BC", "0001-01-01", "12026-11-23"],
  time: ["10:00", "24:00:00", "23:59:59.999999"],
  timetz: ["10:00+02", "23:59:59.999999-15:59"],
  timestamp: ["2026-11-23 10:00:00.123456", "infinity", "-infinity", "0044-03-15 12:00 BC"],
  timestamptz: [
    "2026-11-23 10:00:00.123456+02",
    "infinity",
    "-infinity",
    "0044-03-15 12:00Z BC",
    "12026-11-23 10:00Z",
  ],
  interval: ["1 year 2 mons 3 days 04:05:06.789", "-1 day", "0", "1000000 hours"],
  json: [
    '{"a":[1,null,"x"]}',
    "null",
    '"text"',
    "[]",
    "7",
    '{"n":9007199254740993}',
    '{"a":1,"a":2}',
  ],
  jsonb: ['{"a":[1,null,"x"]}', "null", '"text"', "[]", "7", '{"n":9007199254740993}', "1e400"],
  jsonpath: ["$.a[*] ? (@ > 1)"],
  xml: ["<a>x, y</a>", ""],
  uuid: ["c0ffee00-0000-4000-8000-000000000000"],
  bit: ["1"],
  varbit: ["101", ""],
  inet: ["10.0.0.1", "10.0.0.0/8", "::1"],
  cidr: ["10.0.0.0/8", "2001:db8::/32"],
  macaddr: ["08:00:2b:01:02:03"],
  macaddr8: ["08:00:2b:01:02:03:04:05"],
  point: ["(1.5,-2)"],
  line: ["{1,2,3}"],
  lseg: ["[(1,2),(3,4)]"],
  box: ["(3,4),(1,2)"],
  path: ["[(1,2),(3,4)]", "((1,2),(3,4))"],
  polygon: ["((1,2),(3,4),(5,0))"],
  circle: ["<(1,2),3>"],
  int4range: ["[1,5)", "empty", "(,)"],
  int8range: ["[9007199254740993,)"],
  numrange: ["(1.5,2.50]"],
  tsrange: ["[2026-11-23 10:00,2026-11-24 10:00)"],
  tstzrange: ["[2026-11-23 10:00Z,infinity)"],
  daterange: ["[2026-11-23,2026-11-25)"],
  int4multirange: ["{[1,3),[5,7)}", "{}"],
  int8multirange: ["{[1,3)}"],
  nummultirange: ["{[1.5,3)}"],
  tsmultirange: ["{[2026-11-23 10:00,2026-11-24 10:00)}"],
  tstzmultirange: ["{[2026-11-23 10:00Z,2026-11-24 10:00Z)}"],
  datemultirange: ["{[2026-11-23,2026-11-25)}"],
  tsvector: ["'a':1 'b c':2A", ""],
  tsquery: ["'a' & !'b'"],
  oid: ["0", "4294967295"],
  regclass: ["pg_class", "4294967295"],
  regtype: ["int4"],
  regproc: ["now"],
  regprocedure: ["length(text)"],
  regoper: ["pg_catalog.||/"],
  regoperator: ["+(integer,integer)"],
  regnamespace: ["pg_catalog"],
  regrole: ["pg_monitor"],
  regconfig: ["english"],
  regdictionary: ["simple"],
  regcollation: ['"C"'],
  tid: ["(0,1)"],
  xid: ["5"],
  xid8: ["18446744073709551615"],
  cid: ["7"],
  pg_lsn: ["16/B374D848"],
  pg_snapshot: ["10:20:10,14,15"],
  txid_snapshot: ["10:20:10,14,15"],
  refcursor: ["my cursor"],
  int2vector: ["1 2 3", ""],
  oidvector: ["1 2 3"],
  aclitem: ["=makeaclitem(10, 10, 'SELECT', false)"],
  // Types of the database's own.
  mood: ["ok", "so, so", '"odd" \\', "NULL", "{}", ""],
  positive: ["7"],
  label: TEXTS,
  moment: ["2026-11-23 10:00Z"],
  scores: ["{1,3}", "{}", "{{1,2},{3,4}}"],
  moods: ['{ok,"so, so","NULL"}', "{}"],
  percent: ["[0,100]"],
  pair: ['(1,"x, y")', "(,)", '(1,"")'],
  nested: ['("(1,""x"")","{a,b}")'],
  span: ["[1.5,2)"],
  span_multirange: ["{[1.5,2),[3,4)}"],
  colon: ["(1,2)"],
  citext: TEXTS,
  hstore: ['"a"=>"1", "b"=>NULL', ""],
  ltree: ["a.b.c"],
  lquery: ["a.*"],
  ltxtquery: ["a & b"],
  cube: ["(1, 2),(3, 4)"],
};

/** Types of which no value can be had, each with what PostgreSQL says. */
export const WITHOUT_VALUES: ReadonlySet<string> = new Set([
  // "cannot display a value of type"
  "gtsvector",
  "ghstore",
  "ltree_gist",
  // "cannot accept a value of type": the catalog's own
  "pg_node_tree",
  "pg_ndistinct",
  "pg_dependencies",
  "pg_mcv_list",
  "pg_brin_bloom_summary",
  "pg_brin_minmax_multi_summary",
]);
