/**
 * Built-in functions without side effects, with the constructs and type names that may also stand before a
 * parenthesis.
 *
 * The lists decide whether a statement that reads no table, such as `select place_order($1)`, calls an unknown
 * function (see `sources.ts`). A missing name sends such a statement to the primary. A wrong name would let a
 * write count as a read. So the lists hold the functions that the manuals describe, and not those that only
 * implement an operator or a type: one of those is called `charge`.
 *
 * Sources: `pg_proc` of PostgreSQL 13 to 19, compared by `test/src/statement/catalog.test.ts`; MySQL's manual,
 * chapter 14, and the names in its `item_create.cc`.
 *
 * @module
 */

import { lazy } from "../../model/lazy.ts";
import type { Dialect } from "../../model/statement.ts";
import { isExtension, isSpatial } from "./extension-functions.ts";

/** Constructs and types of both dialects that look like a function call. */
const GRAMMAR =
  "bigint binary bit cast char character columns convert cube date datetime dec decimal double exists extract " +
  "filter float grouping int interval json materialized nchar numeric operator over real rollup row time " +
  "timestamp timestamptz timetz varbinary varbit varchar vector";

const SHARED =
  "abs acos ascii asin atan atan2 avg bit_and bit_count bit_length bit_or bit_xor ceil ceiling char_length " +
  "character_length coalesce concat concat_ws cos cot count cume_dist current_user degrees dense_rank exp " +
  "first_value floor format greatest lag last_value lead least left length ln localtime localtimestamp log " +
  "log10 lower lpad ltrim max md5 min mod now nth_value ntile nullif octet_length percent_rank pi point polygon " +
  "position pow power radians rank regexp_instr regexp_like regexp_replace regexp_substr repeat replace reverse " +
  "right round row_number rpad rtrim second session_user sign sin sqrt stddev stddev_pop stddev_samp substr " +
  "substring sum system_user tan trim upper uuid var_pop var_samp variance version json_array json_arrayagg " +
  "json_object json_objectagg json_table json_value crc32 date_add any_value";

const POSTGRES =
  "abbrev aclcontains acldefault aclexplode aclinsert aclremove age amvalidate area array_agg array_append " +
  "array_cat array_dims array_fill array_length array_lower array_ndims array_position array_positions " +
  "array_prepend array_remove array_replace array_reverse array_sample array_shuffle array_sort array_to_json " +
  "array_to_string array_to_tsvector array_upper bool bool_and bool_or bound_box box bpchar broadcast btrim " +
  "bytea cardinality casefold cash_words cbrt center chr cidr circle clock_timestamp col_description " +
  "convert_from convert_to corr covar_pop covar_samp crc32c current_catalog current_database current_query " +
  "current_schema current_schemas current_setting currtid currtid2 date_bin date_part date_subtract date_trunc " +
  "decode dexp diagonal diameter div dlog1 dlog10 dround dtrunc encode enum_first enum_last enum_range erf erfc " +
  "error_on_null every factorial family format_type gamma gcd gen_random_uuid generate_series " +
  "generate_subscripts get_bit get_byte get_current_ts_config getdatabaseencoding getpgusername height host " +
  "hostmask icu_unicode_version inet_client_addr inet_client_port inet_merge inet_same_family inet_server_addr " +
  "inet_server_port initcap is_normalized isclosed isempty isfinite ishorizontal isopen isparallel isperp " +
  "isvertical json_exists json_query json_scalar json_serialize jsonb_insert jsonb_object jsonb_path_exists " +
  "jsonb_path_exists_tz jsonb_path_match jsonb_path_match_tz jsonb_path_query jsonb_path_query_array " +
  "jsonb_path_query_array_tz jsonb_path_query_first jsonb_path_query_first_tz jsonb_path_query_tz " +
  "jsonb_populate_record_valid jsonb_pretty jsonb_set jsonb_set_lax justify_days justify_hours justify_interval " +
  "lcm lgamma like like_escape line lower_inc lower_inf lseg macaddr macaddr8 macaddr8_set7bit make_date " +
  "make_interval make_time make_timestamp make_timestamptz makeaclitem masklen merge_action min_scale mode " +
  "money multirange multirange_minus_multi mxid_age name nameconcatoid netmask network normalize notlike " +
  "npoints num_nonnulls num_nulls numnode obj_description oid oid8 oidvectortypes overlaps overlay parse_ident " +
  "path pclose percentile_cont percentile_disc phraseto_tsquery plainto_tsquery popen querytree quote_ident " +
  "quote_literal quote_nullable radius random random_normal range_agg range_intersect_agg range_merge " +
  "range_minus_multi regclass regexp_count regexp_match regexp_matches regexp_split_to_array " +
  "regexp_split_to_table row_security_active row_to_json scale set_bit set_byte set_masklen setweight sha224 " +
  "sha256 sha384 sha512 shobj_description similar_escape similar_to_escape slope split_part starts_with " +
  "statement_timestamp string_agg string_to_array string_to_table strip strpos text textlen tid_block " +
  "tid_offset timeofday timezone to_ascii to_bin to_char to_date to_hex to_json to_jsonb to_number to_oct " +
  "to_timestamp to_tsquery to_tsvector transaction_timestamp translate treat trim_array trim_scale trunc " +
  "ts_debug ts_delete ts_filter ts_headline ts_lexize ts_parse ts_rank ts_rank_cd ts_token_type tsquery_phrase " +
  "tsvector_to_array txid_current_if_assigned txid_current_snapshot txid_snapshot_xip txid_snapshot_xmax " +
  "txid_snapshot_xmin txid_status txid_visible_in_snapshot unicode_assigned unicode_version unistr unnest " +
  "upper_inc upper_inf uuid_extract_timestamp uuid_extract_version uuidv4 uuidv7 websearch_to_tsquery width " +
  "width_bucket xid xml xml_is_well_formed xml_is_well_formed_content xml_is_well_formed_document xmlagg " +
  "xmlattributes xmlcomment xmlconcat xmlelement xmlexists xmlforest xmlnamespaces xmlparse xmlpi xmlroot " +
  "xmlserialize xmltable xmltext xmlvalidate xpath xpath_exists";

/** These exist after both `json_` and `jsonb_`. */
const OF_JSON =
  "agg agg_strict array_elements array_elements_text array_length build_array build_object each each_text " +
  "extract_path extract_path_text object_agg object_agg_strict object_agg_unique object_agg_unique_strict " +
  "object_keys populate_record populate_recordset strip_nulls to_record to_recordset to_tsvector typeof";

/**
 * Families of names: `acosd`, `has_table_privilege`, `regr_slope`, `int4range`, `float8`, `to_regclass`,
 * `table_to_xml`.
 */
const FAMILIES =
  /^(?:(?:a?(?:sin|cos|tan)|cot|atan2)[dh]|has_\w+_privilege|regr_\w+|(?:num|date|ts(?:tz)?)(?:multi)?range|(?:int[248]|float[48]|numeric_)\w*|to_reg(?:class|collation|database|namespace|oper(?:ator)?|proc(?:edure)?|role|type(?:mod)?)|(?:table|schema|database)_to_xml(?:schema|_and_xmlschema)?)$/;

const MYSQL =
  "adddate addtime aes_decrypt aes_encrypt benchmark bin bin_to_uuid charset coercibility collation compress " +
  "connection_id conv convert_tz curdate current_date current_role current_time current_timestamp curtime " +
  "database date_format date_sub datediff day dayname dayofmonth dayofweek dayofyear distance elt export_set " +
  "extractvalue field find_in_set format_bytes format_pico_time from_base64 from_days from_unixtime " +
  "geomcollection geometrycollection get_format group_concat gtid_subset gtid_subtract hex hour icu_version if " +
  "ifnull inet6_aton inet6_ntoa inet_aton inet_ntoa insert instr is_ipv4 is_ipv4_compat is_ipv4_mapped is_ipv6 " +
  "is_uuid isnull json_array_append json_array_insert json_contains json_contains_path json_depth json_extract " +
  "json_insert json_keys json_length json_merge json_merge_patch json_merge_preserve json_overlaps json_pretty " +
  "json_quote json_remove json_replace json_schema_valid json_schema_validation_report json_search json_set " +
  "json_storage_free json_storage_size json_type json_unquote json_valid last_day lcase linestring load_file " +
  "locate log2 make_set makedate maketime master_pos_wait match microsecond mid minute month monthname " +
  "multilinestring multipoint multipolygon name_const oct ord period_add period_diff ps_current_thread_id " +
  "ps_thread_id quarter quote rand random_bytes roles_graphml schema sec_to_time sha sha1 sha2 sleep soundex " +
  "source_pos_wait space statement_digest statement_digest_text std str_to_date strcmp string_to_vector subdate " +
  "substring_index subtime sysdate time_format time_to_sec timediff timestampadd timestampdiff to_base64 " +
  "to_days to_seconds to_vector truncate ucase uncompress uncompressed_length unhex unix_timestamp updatexml " +
  "user utc_date utc_time utc_timestamp uuid_short uuid_to_bin validate_password_strength vector_dim " +
  "vector_to_string wait_for_executed_gtid_set wait_until_sql_thread_after_gtids week weekday weekofyear " +
  "weight_string year yearweek";

const postgresNames = lazy(() =>
  new Set(
    `${GRAMMAR} ${SHARED} ${POSTGRES} ${OF_JSON.replace(/\w+/g, "json_$& jsonb_$&")}`.split(" "),
  )
);
const mysqlNames = lazy(() => new Set(`${GRAMMAR} ${SHARED} ${MYSQL}`.split(" ")));

/** Whether the name is a function without side effects, of the database or of a common extension. */
export function isKnown(name: string, schema: string | undefined, dialect: Dialect): boolean {
  if (dialect === "mysql") {
    return schema === undefined && (mysqlNames().has(name) || isSpatial(name));
  }
  // `effects.ts` was checked before, and knows all functions of these schemas that have side effects.
  if (schema === "pg_catalog" || schema === "information_schema") return true;
  if (isExtension(name, schema)) return true;
  return schema === undefined &&
    (postgresNames().has(name) || FAMILIES.test(name) || name.startsWith("pg_"));
}
