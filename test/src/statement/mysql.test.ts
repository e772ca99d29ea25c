/**
 * Every function of MySQL's own: a read if it changes nothing, and none if it does.
 */

import { expect, test } from "vitest";
import { classify } from "../../../src/statement/classify.ts";

/** By MySQL 8's `sql/item_create.cc`, and the table in chapter 14.1 of its manual for those that the grammar makes. */
const FUNCTIONS =
  "abs acos adddate addtime aes_decrypt aes_encrypt any_value ascii asin atan atan2 avg benchmark bin " +
  "bin_to_uuid bit_and bit_count bit_length bit_or bit_xor cast ceil ceiling char char_length " +
  "character_length charset coalesce coercibility collation compress concat concat_ws connection_id conv " +
  "convert convert_tz cos cot count crc32 cume_dist curdate current_date current_role current_time " +
  "current_timestamp current_user curtime database date date_add date_format date_sub datediff day dayname " +
  "dayofmonth dayofweek dayofyear degrees dense_rank distance elt exp export_set extract extractvalue field " +
  "find_in_set first_value floor format format_bytes format_pico_time found_rows from_base64 from_days " +
  "from_unixtime geomcollection geometrycollection get_lock greatest group_concat grouping gtid_subset " +
  "gtid_subtract hex hour icu_version if ifnull inet6_aton inet6_ntoa inet_aton inet_ntoa insert instr " +
  "interval is_free_lock is_ipv4 is_ipv4_compat is_ipv4_mapped is_ipv6 is_used_lock is_uuid isnull " +
  "json_array json_array_append json_array_insert json_arrayagg json_contains json_contains_path json_depth " +
  "json_extract json_insert json_keys json_length json_merge json_merge_patch json_merge_preserve " +
  "json_object json_objectagg json_overlaps json_pretty json_quote json_remove json_replace " +
  "json_schema_valid json_schema_validation_report json_search json_set json_storage_free json_storage_size " +
  "json_table json_type json_unquote json_valid json_value lag last_day last_insert_id last_value lcase " +
  "lead least left length linestring ln load_file localtime localtimestamp locate log log10 log2 lower lpad " +
  "ltrim make_set makedate maketime master_pos_wait match max mbrcontains mbrcoveredby mbrcovers " +
  "mbrdisjoint mbrequals mbrintersects mbroverlaps mbrtouches mbrwithin md5 microsecond mid min minute mod " +
  "month monthname multilinestring multipoint multipolygon name_const now nth_value ntile nullif oct " +
  "octet_length ord percent_rank period_add period_diff pi point polygon position pow power " +
  "ps_current_thread_id ps_thread_id quarter quote radians rand random_bytes rank regexp_instr regexp_like " +
  "regexp_replace regexp_substr release_all_locks release_lock repeat replace reverse right roles_graphml " +
  "round row_count row_number rpad rtrim schema sec_to_time second session_user sha sha1 sha2 sign sin " +
  "sleep soundex source_pos_wait space sqrt st_area st_asbinary st_asgeojson st_astext st_aswkb st_aswkt " +
  "st_buffer st_buffer_strategy st_centroid st_collect st_contains st_convexhull st_crosses st_difference " +
  "st_dimension st_disjoint st_distance st_distance_sphere st_endpoint st_envelope st_equals " +
  "st_exteriorring st_frechetdistance st_geohash st_geomcollfromtext st_geomcollfromtxt st_geomcollfromwkb " +
  "st_geometrycollectionfromtext st_geometrycollectionfromwkb st_geometryfromtext st_geometryfromwkb " +
  "st_geometryn st_geometrytype st_geomfromgeojson st_geomfromtext st_geomfromwkb st_hausdorffdistance " +
  "st_interiorringn st_intersection st_intersects st_isclosed st_isempty st_issimple st_isvalid " +
  "st_latfromgeohash st_latitude st_length st_linefromtext st_linefromwkb st_lineinterpolatepoint " +
  "st_lineinterpolatepoints st_linestringfromtext st_linestringfromwkb st_longfromgeohash st_longitude " +
  "st_makeenvelope st_mlinefromtext st_mlinefromwkb st_mpointfromtext st_mpointfromwkb st_mpolyfromtext " +
  "st_mpolyfromwkb st_multilinestringfromtext st_multilinestringfromwkb st_multipointfromtext " +
  "st_multipointfromwkb st_multipolygonfromtext st_multipolygonfromwkb st_numgeometries st_numinteriorring " +
  "st_numinteriorrings st_numpoints st_overlaps st_pointatdistance st_pointfromgeohash st_pointfromtext " +
  "st_pointfromwkb st_pointn st_polyfromtext st_polyfromwkb st_polygonfromtext st_polygonfromwkb " +
  "st_simplify st_srid st_startpoint st_swapxy st_symdifference st_touches st_transform st_union " +
  "st_validate st_within st_x st_y statement_digest statement_digest_text std stddev stddev_pop stddev_samp " +
  "str_to_date strcmp string_to_vector subdate substr substring substring_index subtime sum sysdate " +
  "system_user tan time time_format time_to_sec timediff timestamp timestampadd timestampdiff to_base64 " +
  "to_days to_seconds to_vector trim truncate ucase uncompress uncompressed_length unhex unix_timestamp " +
  "updatexml upper user utc_date utc_time utc_timestamp uuid uuid_short uuid_to_bin " +
  "validate_password_strength var_pop var_samp variance vector_dim vector_to_string version " +
  "wait_for_executed_gtid_set wait_until_sql_thread_after_gtids week weekday weekofyear weight_string year " +
  "yearweek";

/** They take locks, or tell what their connection remembers. */
const ACTING =
  /^(?:get_lock|release_(?:all_)?locks?|is_(?:free|used)_lock|last_insert_id|found_rows|row_count)$/;

test("classify() treats a MySQL built-in as a read exactly if it has no side effects", () => {
  const wrong = FUNCTIONS.split(" ").filter((name) => {
    const { intent, callsUnknown } = classify(`select ${name}(1)`, { dialect: "mysql" });
    return (intent === "read") === ACTING.test(name) || callsUnknown === true;
  });
  expect(wrong).toEqual([]);
});

test.each([
  "select 1 div place_order(1)",
  "select 7 mod place_order(1)",
  "select 1 xor place_order(1)",
  "select 'a' regexp place_order(1)",
  "select 'a' rlike place_order(1)",
  "select binary place_order(1)",
  "select sql_no_cache place_order(1)",
  "select now() + interval place_order(1) day",
])("classify() finds the call of an unknown function: %s", (text) => {
  expect(classify(text, { dialect: "mysql" }).intent).toBe("write");
});

test.each([
  "select * from t partition (p0) where match (a) against ('b')",
  "select * from t use index (i) where a in (1, 2)",
  "insert into t (a) values (1) as new (b) on duplicate key update a = values(a)",
  "select json_value(a, '$' returning decimal(10, 2)), cast(a as char(3)) from t",
  "select * from json_table($1, '$[*]' columns (a varchar(3) path '$.a')) as j",
  "select rank() over (partition by a order by b), count(*) from t group by a with rollup",
])("classify() does not mistake SQL syntax for an unknown function: %s", (text) => {
  expect(classify(text, { dialect: "mysql" }).callsUnknown).toBe(undefined);
});
