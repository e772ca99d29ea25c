/**
 * The command's help text.
 *
 * @module
 */

export const HELP: string = `Usage: holdfast <command> [options]

Checks PostgreSQL databases, or monitors and controls a client through its HTTP API (holdfast/hono).

  doctor <url …>           check these PostgreSQL URLs and recommend changes; read-only.
                           A name stands for the URL in that variable of the environment, .env.local,
                           .env or .dev.vars. The default is DATABASE_URL, or else POSTGRES_URL

  status                   show the endpoints, their health and the last changes of state
  watch                    show status and events live, and reconnect if needed; ends with Ctrl-C.
                           Outside a terminal: one line for each event
  isolate <id>             take an endpoint out of rotation
  release <id>             put an isolated endpoint back into rotation
  failover <to>            promote an endpoint to primary, after a confirmation prompt
  query <sql> [param …]    run one statement; parameters are sent as text, and the database converts them.
                           Only rows go to stdout, with control characters escaped
  token                    create a token, and its hash for options.tokens

  --url <url>              the HTTP API, such as https://db.example.com/db; or HOLDFAST_URL.
                           Redirects are not followed
  --token-file <path>      a file with the token; or HOLDFAST_TOKEN. Never pass it as an argument
  --from <id>              failover: the old primary, if it is unknown or there are two
  --yes                    failover: skip the confirmation prompt
  --processes <number>     doctor: the number of application processes
  --pool <number>          doctor: connections per process (pool.max); default 10
  --json                   print JSON, for scripts; errors as {"error": …} on stderr
  --help, --version

A parameter that begins with a dash comes after --: holdfast query 'select $1::int' -- -5
NO_COLOR turns colours off.

Exit codes:  0  success
             1  the request was refused, or a server is unavailable or suspect; doctor: there is a problem
             2  invalid usage: nothing was changed
             3  no holdfast HTTP API responds at the URL; doctor: no server could be inspected
`;
