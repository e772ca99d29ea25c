/**
 * Network failures: name lookup, connection, TLS, no answer.
 *
 * Only the phase says whether the statement may have run, never the code. A connection that breaks before the
 * server reads the statement looks the same to a client, byte for byte, as one that breaks after the commit
 * (measured with a proxy that cuts connections). And drivers that reconnect by themselves report the
 * reconnect's `ECONNREFUSED` for a statement that was sent before.
 *
 * @module
 */

import { lazy } from "../model/lazy.ts";
import type { Failure } from "../model/failure.ts";
import type { Outcome } from "../model/outcome.ts";
import { byWord } from "../statement/word-table.ts";
import { DISCONNECTED, MISCONFIGURED, OUR_LIMIT, UNAVAILABLE } from "./outcome.ts";

/** Judges a failure whose origin is the network. */
export function judgeNetwork({ phase, code = "" }: Failure): Outcome {
  if (phase !== "connecting") return DISCONNECTED;
  return connectingOutcomes().get(code) ?? (TLS_CODE.test(code) ? MISCONFIGURED : UNAVAILABLE);
}

/** Codes during connecting that mean something else than "not reached". */
const connectingOutcomes = lazy((): ReadonlyMap<string, Outcome> =>
  byWord<Outcome>([
    // Out of file descriptors, local ports or buffers (errno(3), connect(2)).
    ["EMFILE ENFILE ENOBUFS ENOMEM EADDRNOTAVAIL", OUR_LIMIT],
    // An address that is invalid as it is written, or that the process may not use.
    ["EACCES EPERM ERR_ACCESS_DENIED EAFNOSUPPORT ENAMETOOLONG", MISCONFIGURED],
    ["ERR_INVALID_URL ERR_INVALID_ARG_VALUE ERR_SOCKET_BAD_PORT", MISCONFIGURED],
    // workerd: a TLS option it does not know, such as `rejectUnauthorized: false`.
    ["ERR_OPTION_NOT_IMPLEMENTED", MISCONFIGURED],
    // The pool object's binding belongs to another class, or its options do not contain the endpoint.
    ["POOL_MISBOUND", MISCONFIGURED],
    // A pooler has dropped a setting of the login that decides rights or values.
    ["SETTING_DROPPED", MISCONFIGURED],
    // The server does not speak TLS.
    ["EPROTO", MISCONFIGURED],
    // postgres.js: the server could not prove that it knows the password, or asks for an unsupported login
    // method.
    ["SASL_SIGNATURE_MISMATCH AUTH_TYPE_NOT_IMPLEMENTED AUTH_METHOD_REFUSED", MISCONFIGURED],
  ])
);

/** The families of TLS errors and of OpenSSL's reasons to refuse a certificate, as `tls` of Node and Bun names them. */
const TLS_CODE =
  /(?:^|_)CERT(?:_|$)|^(?:ERR_TLS_|ERR_SSL_|CRL_|UNABLE_TO_|HOSTNAME_MISMATCH|INVALID_(?:CA|PURPOSE)$|PATH_LENGTH_)/;
