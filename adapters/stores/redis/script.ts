/**
 * The Lua script that runs every store operation atomically, on Redis 5 and later, Valkey and Upstash.
 *
 * The script is sent in full each time. EVALSHA would save little: the state is most of the payload, and REST clients
 * are billed per command, not per byte.
 *
 * Each operation uses a single key, a hash, so it works on Redis Cluster. A version (`mark`) or fencing token is the
 * server's time in milliseconds, or the previous value plus one if that is greater. Values therefore do not repeat even
 * if the key is lost. The reply is one space-separated string, because `@upstash/redis` parses any reply that looks
 * like JSON.
 *
 * - `get` → `0 mark now text`
 * - `swap mark text keepMs [now]` → `1 mark now`, or the reply of `get` after a conflict, or if the caller's `now` is
 *   more than a second off
 * - `lease holder ttlMs keepMs` → `1 token forMs` or `0 token retryAfterMs`
 * - `unlease holder` → `1 token 0`, or `0 token 0` if `holder` did not hold the lease
 *
 * The field `v` holds a lease's format version, which is 1 if absent. A lease with a later version is left unchanged,
 * and the reply is `2 0 0`.
 *
 * @module
 */

/** The script's source. It formats numbers with `int`, because Lua 5.1's `tostring` may use exponent notation. */
export const SCRIPT: string = `
local key, op, who = KEYS[1], ARGV[1], ARGV[2]
local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
local function int(n) return string.format('%.0f', n) end
local function after(n) return int(math.max((tonumber(n) or 0) + 1, now)) end
if op == 'get' or op == 'swap' then
  local was = redis.call('HMGET', key, 'mark', 'text')
  local mark = was[1] or '0'
  local skew = math.abs((tonumber(ARGV[5]) or now) - now)
  if op == 'get' or mark ~= who or skew > 1000 then
    return '0 ' .. mark .. ' ' .. int(now) .. ' ' .. (was[2] or '')
  end
  mark = after(mark)
  redis.call('HSET', key, 'mark', mark, 'text', ARGV[3])
  redis.call('PEXPIRE', key, ARGV[4])
  return '1 ' .. mark .. ' ' .. int(now)
end
local was = redis.call('HMGET', key, 'holder', 'token', 'till', 'v')
if was[4] and was[4] ~= '1' then return '2 0 0' end
local left = (tonumber(was[3]) or 0) - now
local own, token = was[1] == who, was[2] or '0'
if op == 'unlease' then
  if left <= 0 or not own then return '0 ' .. token .. ' 0' end
  redis.call('HSET', key, 'till', '0')
  return '1 ' .. token .. ' 0'
end
if left > 0 and not own then return '0 ' .. token .. ' ' .. int(left) end
if left <= 0 then token = after(token) end
redis.call('HSET', key, 'holder', who, 'token', token, 'till', int(now + ARGV[3]), 'v', '1')
redis.call('PEXPIRE', key, ARGV[4])
return '1 ' .. token .. ' ' .. ARGV[3]
`.trim();
