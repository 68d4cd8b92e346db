-- Fills a server with the data of a shop that has ARGV[1] customers. It has every type of value.
local customers, call = tonumber(ARGV[1]), redis.call
local now = call('TIME')[1] * 1000
local function pick(list, i) return list[i % #list + 1] end
local names = {'Ada', 'Grace', 'Edsger', 'Barbara', 'Ken', 'Radia', 'Leslie'}
local cities = {'Oslo', 'Lisbon', 'Tromsø', 'Kraków', 'Kyoto'}
local goods = {'kettle', 'headphones', 'lantern', 'backpack', 'keyboard', 'tent', 'teapot'}
local makes = {'Wireless', 'Compact', 'Nordic', 'Copper', 'Travel'}

for i = 1, customers do
  call('HSET', 'user:' .. i .. ':profile', 'name', pick(names, i), 'city', pick(cities, i), 'number', '00014',
    'mail', 'customer' .. i .. '@example.com')
  call('ZADD', 'leaderboard:all-time', i * 7919 % 100003, 'user:' .. i)
  if i % 5 == 0 then call('SADD', 'user:' .. i .. ':cart', pick(goods, i), pick(goods, i + 3)) end
  if i % 10 == 0 then call('EXPIRE', 'user:' .. i .. ':cart', 86400) end
  if i % 3 == 0 then
    call('SET', 'session:' .. redis.sha1hex(i), cmsgpack.pack({user = i, roles = {'buyer'}}), 'EX', 7200)
  end
  if i % 8 == 0 then call('SET', 'cache:page:' .. i, string.rep('<li>' .. pick(goods, i) .. '</li>\n', 150 + i % 90)) end
  if i % 9 == 0 then call('SET', 'cache:query:' .. redis.sha1hex(i), string.rep('row,', 120), 'EX', 3600) end
end
call('HSETEX', 'user:7:profile', 'EX', 3600, 'FIELDS', 1, 'reset-code', '493817')

for i = 1, 200 do
  call('JSON.SET', 'product:' .. 1000 + i, '$', string.format(
    '{"name":"%s %s","category":"%s","price":%d.5,"ean":9007199254740993,"stock":{"oslo":%d},"embedding":[%d,%d,1]}',
    pick(makes, i), pick(goods, i), pick({'kitchen', 'outdoor', 'office'}, i), 10 + i % 90, i % 17, i % 7, i % 5))
  call('XADD', 'orders:events', now - (201 - i) * 9000 .. '-0', 'order', 5000 + i, 'item', pick(goods, i))
  call('RPUSH', pick({'queue:mail', 'queue:mail', 'queue:images'}, i), '{"job":' .. i .. '}')
  call('PFADD', 'stats:visitors', i)
  call('SETBIT', 'stats:active', i * 3, 1)
end
call('JSON.SET', 'product:9999', '$', '{"name":"Gift card","price":"on request"}')
call('XGROUP', 'CREATE', 'orders:events', 'billing', 0)
call('XGROUP', 'CREATE', 'orders:events', 'shipping', '$')
call('XREADGROUP', 'GROUP', 'billing', 'billing-1', 'COUNT', 4, 'STREAMS', 'orders:events', '>')

for i = 1, 2880 do
  local latency = 120 + 35 * math.sin(i / 458) + math.random(18) + 130 * math.exp(-((i - 1900) / 35) ^ 2)
  call('TS.ADD', 'metrics:checkout:latency', now - (2880 - i) * 30000, math.floor(latency), 'LABELS', 'unit', 'ms')
end
call('TDIGEST.CREATE', 'metrics:checkout:percentiles')
call('TDIGEST.ADD', 'metrics:checkout:percentiles', 110, 125, 240)

call('SET', 'config:flags', '{"checkout":"v2","banner":true}')
call('GEOADD', 'stores', 10.75, 59.91, 'Oslo', -9.14, 38.72, 'Lisbon')
call('BF.ADD', 'stats:seen', 'ada')
call('CF.ADD', 'stats:coupons', 'spring')
call('CMS.INITBYDIM', 'stats:views', 200, 5)
call('TOPK.RESERVE', 'stats:trends', 3)
call('TOPK.ADD', 'stats:trends', 'lantern')
call('FT.SUGADD', 'search:suggestions', 'teapot', 2)
call('VADD', 'search:tastes', 'VALUES', 2, 1, 0, 'ada', 'SETATTR', '{"age":36}')
call('ARSET', 'warehouse:shelves', '18446744073709551000', 'tent')
call('PHSET', 'warehouse:routes', '/north', 'FIELDS', 1, 'carrier', 'ferry')
