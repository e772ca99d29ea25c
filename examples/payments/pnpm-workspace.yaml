# pnpm fails on install scripts that are not listed. These two belong to Wrangler.
allowBuilds:
  esbuild: true
  workerd: true
