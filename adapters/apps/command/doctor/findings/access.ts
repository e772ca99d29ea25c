/**
 * Findings about reaching a server: its address, the login, TLS.
 *
 * @module
 */

export const ACCESS = {
  "no-url": {
    level: "problem",
    says: "<server> is not usable: <found>.",
    advice: "Expected: <allowed>.",
  },
  "unknown-host": {
    level: "problem",
    says: "The host name <host> cannot be resolved.",
    advice:
      "Check the spelling. A private name resolves only in its own network: run doctor there.",
  },
  "refused": {
    level: "problem",
    says: "<server> refuses the connection.",
    advice:
      "Start the server, or correct the port. On its machine, this shows the listening ports:",
    commands: ["ss -ltn"],
  },
  "unreachable": {
    level: "problem",
    says: "<server> cannot be reached: no response within <time>.",
    advice:
      "The server is off, or a firewall drops this machine's packets. Allow this machine's address there, or run doctor where the application runs.",
  },
  "silent": {
    level: "problem",
    says: "<server> accepts connections, but does not respond within <time>.",
    advice:
      "The server hangs, needs longer to wake up, or is a pooler that has lost its server. Check its log.",
  },
  "hung-up": {
    level: "problem",
    says: "<server> accepts connections, and closes them at once.",
    advice:
      "It is a load balancer or a tunnel whose server is down, or not PostgreSQL. Check the server behind it.",
  },
  "not-postgres": {
    level: "problem",
    says: "The service at <server> is <what>.",
    advice: "Correct the port. The default is 5432 for PostgreSQL, and 6432 for PgBouncer.",
  },
  "login-refused": {
    level: "problem",
    says: "<server> refuses the login: <reason>.",
    advice:
      "Correct the user or the password. In a URL, %2F stands for /, %3F for ?, %23 for #, %40 for @, %25 for %.",
  },
  "not-allowed": {
    level: "problem",
    says: "<server> refuses logins from this machine: <reason>.",
    advice: "Add a line like the first one to the server's pg_hba.conf, and reload it:",
    commands: ["hostssl <database> <user> <address> scram-sha-256", "select pg_reload_conf();"],
  },
  "tls-demanded": {
    level: "problem",
    says: "<server> refuses logins from this machine without TLS: <reason>.",
    advice: "Require TLS in the URL, replacing any existing sslmode:",
    commands: ["?sslmode=verify-full"],
  },
  "no-database": {
    level: "problem",
    says: "<server> has no database <database>.",
    advice: "Correct the name at the end of the URL, or create the database:",
    commands: ["create database <database>;"],
  },
  "no-tls": {
    level: "problem",
    says: "<server> does not support TLS, which this connection requires.",
    advice:
      "Turn TLS on in the server (ssl = on, and a certificate). Only in a trusted network, turn it off in the URL, replacing any existing sslmode:",
    commands: ["?sslmode=disable"],
  },
  "certificate-expired": {
    level: "problem",
    says: "The certificate of <server> has expired.",
    advice: "Replace the certificate (ssl_cert_file), and reload the server's configuration:",
    commands: ["select pg_reload_conf();"],
  },
  "certificate-name": {
    level: "problem",
    says: "The certificate of <server> is for another name.",
    advice:
      "Use the host name in the certificate, or check only its authority, in place of any sslmode in the URL:",
    commands: ["?sslmode=verify-ca&sslrootcert=ca.pem"],
  },
  "certificate-authority": {
    level: "problem",
    says: "The certificate of <server> is not signed by an authority that this machine trusts.",
    advice:
      "Get the CA certificate from the server's operator, and name the file in the URL, replacing any existing sslmode:",
    commands: ["?sslmode=verify-full&sslrootcert=ca.pem"],
  },
  "full": {
    level: "problem",
    says: "<server> has reached its connection limit: <reason>.",
    advice:
      "Lower pool.max, or use a connection pooler. This shows the open connections by application:",
    commands: [
      "select usename, application_name, state, count(*)",
      "  from pg_stat_activity group by 1, 2, 3;",
    ],
  },
  "starting": {
    level: "problem",
    says: "<server> is not ready after <time>: <reason>.",
    advice: "Run doctor again in a minute. If the problem remains, check the server's log.",
  },
  "no-server": {
    level: "problem",
    says: "The pooler at <server> does not reach its server: <reason>.",
    advice: "Start the server, or correct its address in the pooler's configuration.",
  },
  "no-connection": {
    level: "problem",
    says: "<server> cannot be used: <reason>.",
    advice: "Connect with psql, which reports more, and check the server's log.",
  },
  "broken-off": {
    level: "problem",
    says: "<server> stopped responding during the checks: <reason>.",
    advice:
      "Run doctor again. If the problem remains, the server is overloaded or the network drops connections.",
  },
  "partly-reachable": {
    level: "advice",
    says: "<count> of <tried> connections to <server> failed: <reason>.",
    advice:
      "If it is a load balancer, or a name with several addresses, one of its servers is down. Check that failed servers are taken out of rotation.",
  },
  "mysql": {
    level: "advice",
    says: "<server> is a MySQL address, and doctor checks only PostgreSQL.",
    advice:
      "holdfast connects to PlanetScale (holdfast/planetscale), which manages replicas and failovers itself.",
  },
  "clear-text": {
    level: "advice",
    says:
      "The connection to <server> is not encrypted, although the server supports TLS: others on the network can read it.",
    advice: "Require TLS at the end of the URL, in place of sslmode=disable:",
    commands: ["?sslmode=<mode>"],
  },
  "unverified": {
    level: "advice",
    says: "The connection to <server> is encrypted, but the server's certificate is not checked.",
    advice:
      "Its certificate would pass. Turn on verification in the URL, replacing any existing sslmode:",
    commands: ["?sslmode=verify-full"],
  },
  "unverified-authority": {
    level: "advice",
    says: "The connection to <server> is encrypted, but the server's certificate is not checked.",
    advice:
      "Get the CA certificate from the server's operator, and name the file in the URL, replacing any existing sslmode:",
    commands: ["?sslmode=verify-full&sslrootcert=ca.pem"],
  },
  "certificate-ends": {
    level: "advice",
    says:
      "The certificate of <server> expires on <date>. From then on, clients that check it cannot connect.",
    advice: "Replace the certificate (ssl_cert_file), and reload the server's configuration:",
    commands: ["select pg_reload_conf();"],
  },
} as const;
