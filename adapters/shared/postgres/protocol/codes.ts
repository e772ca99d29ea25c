/**
 * The numbers within messages (PostgreSQL manual, "Message Formats") and certificates (X.690).
 *
 * @module
 */

// The requests that open a connection.
export const PROTOCOL_3_0 = 0x30000;
export const SSL_REQUEST_CODE = 80_877_103;

// The responses to an SSLRequest.
export const SSL_ACCEPTED = 83; // S
export const SSL_DECLINED = 78; // N

// The kinds of an Authentication message.
export const OK = 0;
export const CLEAR_TEXT = 3;
export const MD5 = 5;
export const SASL = 10;
export const SASL_CONTINUE = 11;
export const SASL_FINAL = 12;

// The formats of a value.
export const TEXT_FORMAT = 0;
export const BINARY_FORMAT = 1;

// The tags of DER in a certificate.
export const BIT_STRING = 0x03;
export const SEQUENCE = 0x30;
export const VERSION = 0xa0;
/** From this value on, the first byte of a length in DER counts the bytes that follow. */
export const LONG_FORM = 0x80;
