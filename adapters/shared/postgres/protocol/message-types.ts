/**
 * The type byte of each of the server's messages.
 *
 * @module
 */

export const AUTHENTICATION = 82; // R
export const BACKEND_KEY_DATA = 75; // K
export const PARAMETER_STATUS = 83; // S
export const READY_FOR_QUERY = 90; // Z
export const ERROR_RESPONSE = 69; // E
export const NOTICE_RESPONSE = 78; // N
export const NOTIFICATION_RESPONSE = 65; // A
export const ROW_DESCRIPTION = 84; // T
export const DATA_ROW = 68; // D
export const COMMAND_COMPLETE = 67; // C
export const EMPTY_QUERY_RESPONSE = 73; // I
export const PORTAL_SUSPENDED = 115; // s
export const PARSE_COMPLETE = 49; // 1
export const BIND_COMPLETE = 50; // 2
export const CLOSE_COMPLETE = 51; // 3
export const PARAMETER_DESCRIPTION = 116; // t
export const NO_DATA = 110; // n
export const COPY_IN_RESPONSE = 71; // G
export const COPY_OUT_RESPONSE = 72; // H
export const COPY_BOTH_RESPONSE = 87; // W
export const COPY_DATA = 100; // d
export const COPY_DONE = 99; // c
