/**
 * The OIDs of PostgreSQL's built-in types (`pg_type.dat`). They never change, so they need not be queried.
 *
 * @module
 */

export const BOOL = 16;
export const BYTEA = 17;
export const INT8 = 20;
export const INT4 = 23;
export const TEXT = 25;
export const FLOAT4 = 700;
export const FLOAT8 = 701;
export const BPCHAR = 1042;
export const VARCHAR = 1043;
export const TIME = 1083;
export const NUMERIC = 1700;
export const UUID = 2950;
export const JSON_TYPE = 114;
export const JSONB = 3802;
export const DATE = 1082;
export const TIMESTAMP = 1114;
export const TIMESTAMPTZ = 1184;
export const DATE_TYPES: readonly number[] = [DATE, TIMESTAMP, TIMESTAMPTZ];
/** int2, int4, oid, float4, float8: the types that are read as numbers. */
export const NUMBER_TYPES: readonly number[] = [21, 23, 26, 700, 701];
/** name, text, bpchar, varchar: a column of these types takes a value of any type. */
export const STRING_TYPES: readonly number[] = [19, 25, 1042, 1043];

/** Whether it is int4, int8 or int2. */
export function isInteger(type: number): boolean {
  return type === 23 || type === INT8 || type === 21;
}

export function isJson(type: number): boolean {
  return type === JSON_TYPE || type === JSONB;
}

/**
 * Array type → element type (`pg_type.dat`; PostgreSQL 15 and 18 agree). Left out are the pseudo-types record and
 * cstring, whose arrays postgres.js leaves as text.
 */
export const ELEMENT_TYPES: ReadonlyMap<number, number> = new Map([
  [1000, 16], // bool
  [1001, 17], // bytea
  [1002, 18], // "char"
  [1003, 19], // name
  [1016, 20], // int8
  [1005, 21], // int2
  [1006, 22], // int2vector
  [1007, 23], // int4
  [1008, 24], // regproc
  [1009, 25], // text
  [1028, 26], // oid
  [1010, 27], // tid
  [1011, 28], // xid
  [1012, 29], // cid
  [1013, 30], // oidvector
  [210, 71], // pg_type
  [270, 75], // pg_attribute
  [272, 81], // pg_proc
  [273, 83], // pg_class
  [199, 114], // json
  [143, 142], // xml
  [1017, 600], // point
  [1018, 601], // lseg
  [1019, 602], // path
  [1020, 603], // box
  [1027, 604], // polygon
  [629, 628], // line
  [651, 650], // cidr
  [1021, 700], // float4
  [1022, 701], // float8
  [719, 718], // circle
  [775, 774], // macaddr8
  [791, 790], // money
  [1040, 829], // macaddr
  [1041, 869], // inet
  [1034, 1033], // aclitem
  [1014, 1042], // bpchar
  [1015, 1043], // varchar
  [1182, 1082], // date
  [1183, 1083], // time
  [1115, 1114], // timestamp
  [1185, 1184], // timestamptz
  [1187, 1186], // interval
  [1270, 1266], // timetz
  [1561, 1560], // bit
  [1563, 1562], // varbit
  [1231, 1700], // numeric
  [2201, 1790], // refcursor
  [2207, 2202], // regprocedure
  [2208, 2203], // regoper
  [2209, 2204], // regoperator
  [2210, 2205], // regclass
  [2211, 2206], // regtype
  [2951, 2950], // uuid
  [2949, 2970], // txid_snapshot
  [3221, 3220], // pg_lsn
  [3643, 3614], // tsvector
  [3645, 3615], // tsquery
  [3735, 3734], // regconfig
  [3770, 3769], // regdictionary
  [3807, 3802], // jsonb
  [3905, 3904], // int4range
  [3907, 3906], // numrange
  [3909, 3908], // tsrange
  [3911, 3910], // tstzrange
  [3913, 3912], // daterange
  [3927, 3926], // int8range
  [4073, 4072], // jsonpath
  [4090, 4089], // regnamespace
  [4097, 4096], // regrole
  [4192, 4191], // regcollation
  [6150, 4451], // int4multirange
  [6151, 4532], // nummultirange
  [6152, 4533], // tsmultirange
  [6153, 4534], // tstzmultirange
  [6155, 4535], // datemultirange
  [6157, 4536], // int8multirange
  [5039, 5038], // pg_snapshot
  [271, 5069], // xid8
]);

const BOX = 603;

/** The delimiter of array elements (`typdelim`): a comma, except for `box`. */
export function delimiterOf(element: number): string {
  return element === BOX ? ";" : ",";
}

/** OIDs from this value on differ between databases (`transam.h`, FirstGenbkiObjectId). */
export const FIRST_USER_DEFINED_OID = 10_000;

/** Whether the type is user-defined, so that its OID is specific to the database. */
export function isUserDefinedType(type: number): boolean {
  return type >= FIRST_USER_DEFINED_OID;
}
