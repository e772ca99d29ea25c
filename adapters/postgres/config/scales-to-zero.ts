/**
 * Services whose databases are suspended while nobody asks them anything, told by the host's name.
 *
 * @module
 */

const SLEEPING: readonly RegExp[] = [
  // Neon, directly and pooled; Vercel Postgres and Koyeb's databases are Neon's under other names.
  /\.neon\.(?:tech|build)$/,
  /\.postgres\.vercel-storage\.com$/,
  /\.pg\.koyeb\.app$/,
  // Databricks Lakebase with autoscaling; its provisioned instances (`instance-…`) stay awake.
  /^ep-.*\.(?:databricks\.com|azuredatabricks\.net)$/,
  /\.xata\.(?:tech|sh)$/,
  // Prisma Postgres is paid for by the statement: each health check would be one.
  /(?:^|\.)db\.prisma\.io$/,
];

/** Whether one of the hosts, written with commas between, is known to scale to zero. */
export function isKnownToSleep(hosts: string): boolean {
  return hosts.split(",").some((host) => {
    const name = host.trim().toLowerCase().replace(/\.$/, "");
    return SLEEPING.some((pattern) => pattern.test(name));
  });
}
