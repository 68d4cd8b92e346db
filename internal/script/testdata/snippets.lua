-- numbers and their text
return tostring(1)..tostring(1.5)..tostring(1e15)..tostring(1e16)..tostring(2^53)..tostring(1/0)..tostring(-1/0)
return tostring(0/0):gsub('-','')
return 3.99
return -3.99
return 1e300
return {1.5, 2.9, -1.1}
return 7 % 3, 1
return tostring(7 % -3)..' '..tostring(-7 % 3)..' '..tostring(5.5 % 2)..' '..tostring(2^0.5)
return tostring(tonumber('0x10'))..tostring(tonumber('  12  '))..tostring(tonumber('1e2'))..tostring(tonumber('abc'))..tostring(tonumber(''))
return tostring(tonumber('10', 2))..tostring(tonumber('zz', 36))..tostring(tonumber('8', 8))
return tostring(tonumber('7fffffffffffffff', 16))
return tonumber('10', 99)
return 10 == '10'
return '10' + 5
return '0x10' * 2
return 'a' + 1
return 1 .. 2
return {} .. 'x'
return nil .. 'x'
return -'2'
return -{}
return #5
return #'abc'
-- comparison
return 1 < '2'
return {} < {}
return nil < 1
return 'a' < 'b'
return 'a' < 'B'
return 1 == 1.0
-- variables and calls
return foo
foo = 1
local x = y.z
local x = {} ; return x.a.b
local x = {} ; return x.a()
local x = {} ; return x:nothing()
local s = 'x' ; return s:nothing()
return redis.nothing()
return math.nothing(1)
local function f() return g() end return f()
local a, b, c = (function() return 1, 2, 3 end)() return {a, b, c}
local function f(...) return select('#', ...), ... end return {f(1, nil, 3)}
return select(-1, 1, 2, 3)
return select(0)
return select(-5, 1)
return {select(2, 'a', 'b', 'c')}
local t = {n = 1, 2, 3, [10] = 4} return #t
local t = {} t[nil] = 1
local t = {} t[0/0] = 1
local t = setmetatable({}, {__index = function(t, k) return k .. '!' end}) return t.hello
local t = setmetatable({}, {__call = function(self, a) return a + 1 end}) return t(41)
local t = setmetatable({}, {__tostring = function() return 'me' end}) return tostring(t)
local mt = {__add = function(a, b) return 'added' end, __eq = function() return true end, __lt = function() return true end, __le = function() return false end, __concat = function() return 'cat' end, __unm = function() return 'neg' end, __len = function() return 9 end} local a, b = setmetatable({}, mt), setmetatable({}, mt) return {a + b, tostring(a == b), tostring(a < b), tostring(a <= b), a .. b, -a, #a}
local t = setmetatable({}, {__newindex = function(t, k, v) rawset(t, k, v * 2) end}) t.x = 4 return t.x
return getmetatable('abc') == nil
return tostring(getmetatable('abc').__index == string)
return setmetatable({}, {__metatable = 'locked'}) and getmetatable(setmetatable({}, {__metatable = 'locked'}))
return setmetatable(setmetatable({}, {__metatable = 'locked'}), {})
return rawequal({}, {})
return rawget(setmetatable({}, {__index = {a = 1}}), 'a')
-- loops
local n = 0 for i = 1, 10, 3 do n = n + i end return n
local n = 0 for i = 10, 1, -3 do n = n + i end return n
for i = 1, 10, 0 do return 'once' end return 'none'
for i = 'a', 2 do end
for i = 1, 'x' do end
local n = 0 for i = 0.1, 1, 0.1 do n = n + 1 end return n
local s = '' for k, v in pairs({a = 1, b = 2, c = 3, d = 4, 10, 20, 30}) do s = s .. k .. v end return s
local s = '' local t = {} for i = 1, 20 do t['key' .. i] = i end for k, v in pairs(t) do s = s .. k .. ',' end return s
local t = {} for i = 1, 20 do t[i * 7] = i end local s = '' for k in pairs(t) do s = s .. k .. ',' end return s
local t = {x = 1, y = 2, z = 3} t.y = nil t.w = 4 local s = '' for k in pairs(t) do s = s .. k end return s
for k in next, {1} do return k end
return next({})
return next({}, 'nokey')
local s = '' for i, v in ipairs({1, 2, nil, 4}) do s = s .. v end return s
local i = 0 repeat local j = i i = i + 1 until j >= 3 return i
local i = 0 while true do i = i + 1 if i > 5 then break end end return i
-- errors
error('plain')
error('plain', 0)
error('plain', 2)
error({err = 'ERR of a table'})
error({err = 'no code here'})
error()
error(nil)
error(42)
return pcall(error, 'x')
return {pcall(error, {err = 'MY error'})}
return tostring(pcall(function() local x = nil; return x.y end))
return {pcall(function() local x = nil; return x.y end)}
return select(2, pcall(function() return 1 + {} end))
return select(2, pcall(function() return #nil end))
return select(2, pcall(function() local t = {} t.x.y = 1 end))
return select(2, pcall(function() return ('x')() end))
return {xpcall(function() error('inner') end, function(e) return 'handled ' .. e end)}
return assert(false)
return assert(nil, 'asserted')
return assert(1, 2)
return {assert(1, 2, 3)}
return select(2, pcall(string.rep))
return select(2, pcall(string.rep, 'x', 'y'))
return select(2, pcall(('x').rep, 'x', {}))
return string.rep('x', -1)
return redis.error_reply('MY own')
return redis.error_reply('-MY own')
return redis.error_reply('single')
return redis.error_reply('')
return redis.status_reply('fine')
return redis.status_reply('')
return {err = 'x y', ok = 'z'}
return {1, 2, nil, 4}
return {1, {2, {3, 'x'}}, false, true}
return true
return false
return nil
return {double = 3.5}
return {map = {a = 1}}
return {set = {a = true}}
return {big_number = '123'}
return {verbatim_string = {format = 'txt', string = 'abc'}}
-- syntax
return '\256'
return {loadstring('return \1')}
return loadstring('return [[a\r\nb]]')()
return [=[a]]
return [=
--[[ unfinished
local function
for i
if x then
x, y
f() = 1
return {
return function(...
return (
x = = 1
return 'unfinished
return [[long]]
return [==[a]]b]==]
--[[ comment ]] return 1
return 1 -- comment
return '\65\066\n\t\\\'"'
return '\x41'
return "a\
b"
goto x
local function f() break end
break
return 1 2
local 1 = 2
for i in 1 do end
return ...
return 0x, 1
return 1e
return 3 .. 4
local a <const> = 1
return 1 // 2
return 1 & 2
if true then return 1 elseif false then return 2 else return 3 end
do return 1 end return 2
return;
local t = {f = function(self, x) return x * 2 end} return t:f(21)
local t = {1, 2, 3; 4, n = 5,} return #t
-- strings
return string.format('%d %5d %-5d| %05d %+d %x %X %o %c %%', 42, 42, 42, 42, 42, 255, 255, 8, 65)
return string.format('%5.2f %e %g %G %g', 3.14159, 31415.9, 0.0001, 1e-10, 1e20)
return string.format('%s %10s %-10s| %.2s', 'abc', 'abc', 'abc', 'abc')
return string.format('%q', 'a "quoted"\n\\ \0 string')
return string.format('%s %s', true, nil)
return string.format('%d', '10')
return string.format('%d', 1.9)
return string.format('%d', 'x')
return string.format('%y', 1)
return string.format('%', 1)
return string.format('%s')
return string.format('%i %u', -5, 5)
return string.format('%99d', 1)
return string.format('%100d', 1)
return string.format('%.99f', 1)
return {string.find('hello world', 'o w')}
return {string.find('hello', 'l+')}
return {string.find('hello', '(l)(l)')}
return {string.find('a.b', '.', 1, true)}
return {string.find('hello', 'l', -2)}
return {string.find('hello', '', 10)}
return {string.find('hello', '')}
return {string.match('key=value', '(%w+)=(%w+)')}
return {string.match('  trim  ', '^%s*(.-)%s*$')}
return string.match('hello', '()ll()')
return {string.gsub('hello world', 'o', '0')}
return {string.gsub('hello', '', '-')}
return {string.gsub('abc', '%w', '%0%0')}
return {string.gsub('abc', '(%w)(%w)', '%2%1')}
return {string.gsub('hello', 'l', {l = 'L'})}
return {string.gsub('hello', '.', function(c) if c == 'l' then return 'LL' end end)}
return {string.gsub('abc', 'b', '%')}
return {string.gsub('abc', 'b', '%9')}
return {string.gsub('hello world', '%w+', '%0 %0', 1)}
return string.match('f(a(b)c)d', '%b()')
return {string.gsub('THE (quick) fox', '%f[%a]%a+', 'X')}
return string.match('abc', '[')
return string.match('abc', '%')
return string.match('abc', '(')
return string.match('abc', '[a-')
return string.match('a-c', '[a%-c]+')
return string.match('x]', '[]]')
return string.match('x^', '[%^]')
return string.match('aXb', '%u')
local s = '' for w in string.gmatch('one two', '%a+') do s = s .. w .. ';' end return s
local s = '' for k, v in string.gmatch('a=1, b=2', '(%w+)=(%w+)') do s = s .. k .. v end return s
return {string.byte('ABC', 1, -1)}
return string.byte('ABC', 10) == nil
return string.char(72, 105)
return string.char(256)
return string.sub('hello', 2, -2) .. string.sub('hello', -3) .. string.sub('hello', 0) .. string.sub('hello', 10)
return string.upper('abcÄ') .. string.lower('ABC') .. string.reverse('abc') .. string.len('a\0b')
return ('x'):rep(3)
return string.gfind
-- tables
local t = {3, 1, 2} table.sort(t) return t
local t = {3, 1, 2} table.sort(t, function(a, b) return a > b end) return t
local t = {3, 'x', 2} table.sort(t)
local t = {1, 2, 3} table.sort(t, function(a, b) return true end) return #t
return table.concat({1, 2, 3}, ', ')
return table.concat({1, 2, 3}, ', ', 2, 3)
return table.concat({1, {}, 3})
return table.concat({})
local t = {1, 2} table.insert(t, 3) table.insert(t, 1, 0) return t
local t = {1, 2} table.insert(t, 1, 2, 3)
local t = {1, 2, 3} return {table.remove(t), table.remove(t, 1), #t}
return table.remove({})
return {unpack({1, 2, 3}, 2)}
return {unpack({1, 2}, 1, 4)}
return {unpack({}, 1, 1e8)}
return table.getn({1, 2, 3})
return table.maxn({1, 2, [10] = 1})
local n = 0 table.foreach({1, 2, 3}, function(k, v) n = n + v end) return n
local n = 0 table.foreachi({1, 2, 3}, function(k, v) n = n + v end) return n
return table.setn
return table.pack
return table.unpack
-- math
return math.floor(3.7) .. math.ceil(3.2) .. math.abs(-1) .. math.max(1, 5, 3) .. math.min(4, 2) .. math.fmod(7, 3) .. math.pow(2, 3)
return math.max()
return tostring(math.huge) .. tostring(math.pi)
return {math.modf(3.7)}
return {math.frexp(8)}
return math.ldexp(1, 4)
return tostring(math.sqrt(2)) .. tostring(math.exp(1)) .. tostring(math.log(10)) .. math.log10(1000)
math.randomseed(42) return {math.random(1000), math.random(1000), math.random(5, 10)}
return math.random(0)
return tostring(math.random())
return math.random(2, 1)
return math.mod
return {math.floor(8^(1/3)), tostring(math.log10(1e15)), tostring(math.log10(0.1)), math.floor(math.log(14^4)/math.log(14)), string.format('%.0f', 13^17)}
local r = {} for _, f in ipairs({'sin', 'cos', 'tan', 'asin', 'acos', 'atan', 'sinh', 'cosh', 'tanh', 'exp', 'log', 'log10'}) do r[#r+1] = string.format('%.17g %.17g', math[f](0.7), math[f](0.123)) end return r
return {string.format('%.17g', math.atan2(-1, -3)), string.format('%.17g', 1.1^10), string.format('%.17g', 10^-5), tostring((-8)^3), tostring((-8)^(1/3)), tostring(2^1024), tostring(2^-1074), tostring(0^0)}
return tostring(math.sqrt(-1)) .. tostring(math.log(-1)) .. tostring(math.log10(-1)) .. tostring(math.acos(2)) .. tostring(math.asin(2)) .. tostring(math.fmod(1, 0)) .. tostring(math.sin(1/0)) .. tostring(math.tan(1/0)) .. tostring(tonumber('-nan'))
math.randomseed(1) return {math.random(0, 2^31-1), math.random(-2^31, 2^31-1)}
return math.atan2()
return math.fmod({}, 'y')
return math.ldexp()
-- coroutines
local co = coroutine.create(function(a) local b = coroutine.yield(a + 1) return b * 2 end) local _, x = coroutine.resume(co, 1) local _, y = coroutine.resume(co, 10) return {x, y, coroutine.status(co)}
local f = coroutine.wrap(function() for i = 1, 3 do coroutine.yield(i) end end) return {f(), f(), f()}
local co = coroutine.create(function() error('in co') end) return {coroutine.resume(co)}
local co = coroutine.wrap(function() end) co() return co()
return coroutine.yield(1)
return coroutine.running() == nil
return coroutine.create('x')
return coroutine.wrap()
local co co = coroutine.create(function() return coroutine.resume(co) end) return {coroutine.resume(co)}
-- sandbox
return print
return dofile
return loadfile
return require
return io
return os.time
return os.clock() > 0
return os.getenv
return debug
return package
return newproxy
return getfenv
return setfenv
return tostring(load ~= nil)
return loadstring('return 1 + 1')()
return {loadstring('return (')}
return load(function() return nil end)
return loadstring('\27Lua')
_G.x = 1
string.x = 1
table.insert(_G, 1)
math.pi = 3
cjson.x = 1
return type(_G) .. type(redis) .. type(server) .. type(cjson) .. type(bit) .. type(struct) .. type(cmsgpack) .. type(string) .. type(nil) .. type(print or 1)
return _VERSION
return collectgarbage('count') > 0
return collectgarbage('nothing')
return gcinfo
return tostring(redis == server)
return KEYS[1]
return #KEYS + #ARGV
KEYS[1] = 'x' return KEYS[1]
local s = '' for k in pairs(redis) do s = s .. k .. ' ' end local t = {} for w in s:gmatch('%S+') do t[#t + 1] = w end table.sort(t) return t
local t = {} for k in pairs(_G) do if k:sub(1, 2) ~= '__' then t[#t + 1] = k end end table.sort(t) return t
local t = {} for _, l in ipairs({'string', 'table', 'math', 'cjson', 'cmsgpack', 'bit', 'struct', 'os', 'coroutine'}) do for k in pairs(_G[l]) do t[#t + 1] = l .. '.' .. k end end table.sort(t) return t
-- calls
return redis.call('SET', 'k', 'v')
return redis.call('GET', 'k')
return redis.call('GET', 'nokey')
return redis.call('PING')
return redis.call('PING', 'x')
return redis.call('INCR', 'k')
return redis.pcall('INCR', 'k')
return redis.pcall('INCR', 'k').err
return {redis.pcall('INCR', 'k'), 1}
local e = redis.pcall('NOPE') local t = {} for k, v in pairs(e) do t[#t + 1] = k .. '=' .. tostring(v) end table.sort(t) return t
return redis.call('NOPE')
local e = redis.pcall('INCR', 'k') local t = {} for k, v in pairs(e) do t[#t + 1] = k .. '=' .. tostring(v) end table.sort(t) return t
local e = redis.error_reply('x y') local t = {} for k, v in pairs(e) do t[#t + 1] = k .. '=' .. tostring(v) end table.sort(t) return t
local _, e = pcall(redis.call, 'INCR', 'k') local t = {} for k, v in pairs(e) do t[#t + 1] = k .. '=' .. tostring(v) end table.sort(t) return t
local _, e = pcall(redis.call, 'NOPE') local t = {} for k, v in pairs(e) do t[#t + 1] = k .. '=' .. tostring(v) end table.sort(t) return t
return redis.pcall('NOPE')
return redis.call('GET')
return redis.call('GET', 'a', 'b')
return redis.call()
return redis.pcall()
return redis.call({})
return redis.call('GET', {})
return redis.call('SET', 'n', 1)
return redis.call('SET', 'n', 1.5) and redis.call('GET', 'n')
return redis.call('SET', 'n', 1e20) and redis.call('GET', 'n')
return redis.call('SET', 'n', 0.1) and redis.call('GET', 'n')
return redis.call('SET', 'n', 0/0) and redis.call('GET', 'n')
return redis.call('SET', 'n', -(0/0)) and redis.call('GET', 'n')
return redis.call('SET', 'n', 2^62) and redis.call('GET', 'n')
return redis.call('SET', 'n', nil)
return redis.call('SET', 'n', true)
return redis.call('MULTI')
return redis.call('SUBSCRIBE', 'x')
return redis.call('BLPOP', 'nolist', 0)
return redis.call('EVAL', 'return 1', 0)
return redis.call('SCRIPT', 'FLUSH')
return redis.call('CONFIG', 'GET', 'maxmemory')
return redis.call('CONFIG')
return redis.call('CONFIG', 'NOPE')
return redis.call('AUTH', 'x')
return redis.call('SELECT', '3') and redis.call('DBSIZE')
return redis.call('DEL', 'h') + redis.call('HSET', 'h', 'f', 1, 'g', 2)
return redis.call('HGETALL', 'h')
return redis.call('HMGET', 'h', 'f', 'nofield')
return redis.call('ZADD', 'z', 1.5, 'a', 2, 'b')
return redis.call('ZRANGE', 'z', 0, -1, 'WITHSCORES')
return redis.call('ZSCORE', 'z', 'a')
return type(redis.call('ZSCORE', 'z', 'a'))
redis.setresp(3) return type(redis.call('ZSCORE', 'z', 'a'))
redis.setresp(3) return redis.call('ZSCORE', 'z', 'a')
redis.setresp(3) return redis.call('HGETALL', 'h')
redis.setresp(3) local t = redis.call('HGETALL', 'h') return t.map.f
redis.setresp(3) return redis.call('SADD', 's', 'x') and redis.call('SMEMBERS', 's')
redis.setresp(3) return redis.call('GET', 'nokey')
redis.setresp(3) return redis.call('GET', 'nokey') == nil
redis.setresp(3) return redis.call('DEBUG', 'PROTOCOL', 'BIGNUM')
redis.setresp(4)
redis.setresp('x')
redis.setresp()
return redis.sha1hex('')
return redis.sha1hex('abc')
return redis.sha1hex()
return redis.sha1hex(1)
return redis.sha1hex({})
redis.log(redis.LOG_WARNING, 'hello') return 1
redis.log(9, 'x')
redis.log('x')
redis.log()
return {redis.LOG_DEBUG, redis.LOG_VERBOSE, redis.LOG_NOTICE, redis.LOG_WARNING, redis.REPL_ALL, redis.REPL_AOF, redis.REPL_NONE, redis.REPL_SLAVE, redis.REPL_REPLICA}
return redis.REDIS_VERSION .. ' ' .. redis.REDIS_VERSION_NUM
return server.SERVER_VERSION .. ' ' .. server.SERVER_VERSION_NUM .. ' ' .. server.SERVER_NAME
redis.set_repl(redis.REPL_ALL) return 1
redis.set_repl(99)
redis.set_repl()
return redis.replicate_commands()
return redis.breakpoint()
redis.debug('x')
return redis.acl_check_cmd('GET', 'k')
return redis.acl_check_cmd('NOPE')
return redis.acl_check_cmd()
redis.register_function('f', function() end)
return server.call('GET', 'k')
-- libraries
return cjson.encode({1, 2, {a = 1}})
return cjson.encode({})
return cjson.encode({[1] = 1, [3] = 3})
return cjson.encode({[1] = 1, [100] = 3})
return cjson.encode({[2^64] = 1}) .. cjson.encode({1, 2, [2^31] = 3}) .. cjson.encode({[2^53] = 1, [1] = 2})
return cjson.encode({[2^31-1] = 1})
return cjson.encode({[1/0] = 1})
return cjson.encode({a = 'x"y\\z\n\0/'})
return cjson.encode(1.5) .. cjson.encode(1e100) .. cjson.encode(100) .. cjson.encode(0.1) .. cjson.encode(1/3)
return cjson.encode(1/0)
return cjson.encode(0/0)
return cjson.encode(print)
return cjson.encode({function() end})
return cjson.encode(cjson.null) .. cjson.encode(true) .. cjson.encode('é')
return cjson.encode({a = {b = {c = {}}}})
local t = {} t.t = t return cjson.encode(t)
local t = {} for i = 1, 1001 do t = {t} end return cjson.encode(t)
local d = cjson.decode('{"a": [1, 2.5, "x", null, true, {"b": {}}]}') return {d.a[1], tostring(d.a[2]), d.a[3], tostring(d.a[4] == cjson.null), tostring(d.a[5]), #d.a}
return cjson.decode('[1, 2')
return cjson.decode('{"a" 1}')
return cjson.decode('nope')
return {cjson.decode('+1'), cjson.decode('[+1.5, -2]')[1], tostring(cjson.decode('+inf')), tostring(cjson.decode('-nan'))}
return cjson.decode('+')
return cjson.decode('')
return cjson.decode('"\\u00e9\\ud83d\\ude00\\n"')
return cjson.decode('"\\ud83d"')
return tostring(cjson.decode('1e5')) .. tostring(cjson.decode('-0.5')) .. tostring(cjson.decode('0x10'))
return tostring(cjson.decode('01'))
return cjson.decode('[1] x')
return cjson.decode(string.rep('[', 1001) .. string.rep(']', 1001))
return cjson.decode(nil)
return cjson.decode({})
cjson.encode_keep_buffer(false) return cjson.encode('x')
return cjson.encode_max_depth(5)
return cjson.decode_max_depth(5)
return cjson.encode_max_depth(5, nil)
cjson.encode_sparse_array(true, 2, 10, 1)
cjson.encode_sparse_array(true) local r = cjson.encode({[1000] = 1}) cjson.encode_sparse_array(false) return #r > 10
return cjson.encode_number_precision(3)
return cjson.encode_number_precision(99)
cjson.encode_invalid_numbers(true) local r = cjson.encode({1/0}) cjson.encode_invalid_numbers(false) return r
cjson.decode_invalid_numbers(false) local ok = pcall(cjson.decode, 'nan') cjson.decode_invalid_numbers(true) return tostring(ok)
return cjson.decode_array_with_array_mt
return tostring(cjson._NAME) .. tostring(cjson._VERSION)
return cmsgpack.unpack(cmsgpack.pack({1, 2, 3}))
return cmsgpack.pack(1, -1, 127, 128, 255, 256, 65535, 65536, -32, -33, -128, -129, -32768, -32769, 2^31, 2^32, 2^53, -2^53)
return cmsgpack.pack(1.5, 0.1, true, false, nil, 'abc', string.rep('x', 32), {}, {a = 1}, {1, 2})
return cmsgpack.pack(1e300, 1/0)
return cmsgpack.pack(-2^63, 2^63, -2^64)
return cmsgpack.pack()
return {cmsgpack.unpack(cmsgpack.pack(1, 'two', {3}))}
return cmsgpack.unpack('\255\254\1')
return cmsgpack.unpack('\220')
return cmsgpack.unpack('\196\1a')
return cmsgpack.unpack('')
return cmsgpack.unpack({})
return {cmsgpack.unpack_one(cmsgpack.pack(1, 2, 3))}
return {cmsgpack.unpack_one(cmsgpack.pack(1, 2, 3), 1)}
return {cmsgpack.unpack_limit(cmsgpack.pack(1, 2, 3), 2)}
return {cmsgpack.unpack_limit(cmsgpack.pack(1, 2, 3), 2, 99)}
return cmsgpack.unpack('\193')
local t = {} for i = 1, 20 do t = {t} end return #cmsgpack.pack(t)
return cmsgpack.pack(function() end)
return struct.pack('>I2', 258)
return {struct.unpack('>I2', '\1\2')}
return struct.pack('<i4bhlHLBI3', 1, 2, 3, 4, 5, 6, 7, 8)
return {struct.unpack('<i4bh', struct.pack('<i4bh', -1, -2, -3))}
return struct.pack('s', 'abc') .. struct.pack('c5', 'abcdef') .. struct.pack('c0', 'abc')
return struct.pack('c10', 'abc')
return {struct.unpack('s', 'abc\0def')}
return {struct.unpack('s', 'abc')}
return {struct.unpack('bc0', '\3abc')}
return struct.pack('>fd', 1.5, 2.5)
return {tostring(struct.unpack('>d', struct.pack('>d', 0.1)))}
return struct.size('i4i8') .. struct.size('!8i4i8') .. struct.size('>!4bi4')
return struct.size('s')
return {struct.size('!8>i7'), struct.size('!8Bi3'), struct.size('!4BBi7'), struct.size('!8i3i5i7i9i12')}
return struct.pack('!8BBBi6', 1, 2, 3, 4)
return {struct.unpack('!8Bi3', '\1\2\3\4\5\6\7\8\9')}
return struct.pack('i4i4', 1)
return struct.pack('s')
return struct.pack('i33', 1)
return struct.pack('!3i', 1)
return struct.pack('y', 1)
return struct.pack('I4', 'x')
return struct.unpack('I4', 'abc')
return {struct.unpack('I1', 'abc', 2)}
return struct.unpack('I1', 'abc', 5)
return struct.unpack('I1', 'abc', 0)
return struct.pack('i8', 2^53) .. struct.pack('i8', -1) .. struct.pack('x')
return bit.tobit(0xffffffff) .. ' ' .. bit.tohex(255) .. bit.tohex(-1, 4) .. bit.tohex(255, -8)
return bit.band(0xff, 0x0f) .. ' ' .. bit.bor(1, 2, 4) .. ' ' .. bit.bxor(5, 1) .. ' ' .. bit.bnot(0)
return bit.lshift(1, 31) .. ' ' .. bit.rshift(-1, 28) .. ' ' .. bit.arshift(-8, 1) .. ' ' .. bit.rol(1, 33) .. ' ' .. bit.ror(1, 1) .. ' ' .. bit.bswap(1)
return bit.tobit(2^40 + 1.5)
return bit.band()
return bit.band('x')
return bit.lshift(1)
-- limits
return (pcall(string.byte, string.rep('x', 9000), 1, -1))
return #cmsgpack.pack(unpack({}, 1, 4000))
return (pcall(cmsgpack.pack, unpack({}, 1, 4001)))
return (pcall(function() return setmetatable({}, {__index = function(t, k) return k < 300 and t[k+1] end})[1] end))
return #cmsgpack.unpack(cmsgpack.pack({string.rep('x', 20):byte(1, -1)}))
return type(collectgarbage('step'))
return string.rep('x', 100):rep(3):len()
local function f(n) if n == 0 then return 0 end return 1 + f(n - 1) end return f(1000)
local function f(n) if n == 0 then return 'done' end return f(n - 1) end return f(100000)
local function f() return 1 + f() end return f()
local t = {} for i = 1, 250 do t[i] = i end return {unpack(t)}
return {unpack({}, 1, 7999)} and 1
local s = {} for i = 1, 201 do s[i] = 'local a' .. i .. ' = 1' end return loadstring(table.concat(s, '\n'))
return select(2, loadstring('return ' .. string.rep('(', 300) .. '1' .. string.rep(')', 300)))
local t = {} for i = 1, 10 do t = {t} end return t
local function f(n) if n == 0 then return 0 end for i = 1, 1 do local x = f(n-1) end return n end return f(100) + f(1000) + f(10000)
local function f(n, a, b) if n == 0 then return 0 end local x, y, z = n, a, b return f(n-1, y, z) + x end return f(3000, 1, 2)
local function f(n, ...) if n == 0 then return select('#', ...) end local x = {...} return (f(n-1, n, ...)) + #x end return f(150)
local function f(n) if n == 0 then return 0 end local a, b, c, d, e, g = 1, 2, 3, 4, 5, n local r = f(n-1) return r + a + b + c + d + e + g end return f(5000)
local function f(n) if n == 0 then return 0 end return (('x'):gsub('x', function() return n end)) + f(n-1) end return f(190)
local function f(n) return n == 0 and 0 or 1 + f(n-1) end local co = coroutine.wrap(function() coroutine.yield(f(2000)) return f(3000) end) return co() + co()
return {pcall(error, 'x', 1), select(2, pcall(error, 'x', 2)), select(2, pcall(error, 'x', 3))}
local function f(l) error('x', l) end local r = {} for l = 0, 5 do r[l+1] = select(2, pcall(f, l)) end return r
local function f(l) error('x', l) end local function g(l) return f(l) end local r = {} for l = 0, 6 do r[l+1] = select(2, pcall(function() g(l) end)) end return r
local function f(l) return error('x', l) end local r = {} for l = 0, 5 do r[l+1] = select(2, pcall(function() f(l) end)) end return r
return {string.find('a\0b', 'a\0b'), string.find('a\0b.', '\0b.'), (string.gsub('a.b', '.\0x', 'y')), string.match('ab', '(.)\0.'), #string.format('%s', 'a\0b')}
return {pcall(string.find, 'a', '[a\0]'), pcall(string.find, 'a', '%\0'), pcall(string.find, 'a', '%b\0a')}
return {pcall(error, setmetatable({}, {__index = {err = 'inherited'}})), select(2, pcall(error, setmetatable({}, {__index = function() return 'made' end})))}
return {pcall(error, {err = 5})}
local t = setmetatable({a=1}, {}) t[nil] = 1
local t = {a=1} t[nil], t.b = 1, 2
local t = {a=1} return {t[nil] == nil, pcall(function() t[nil] = 1 end), pcall(function() t[0/0] = 1 end), pcall(rawset, t, nil, 1)}
local t = setmetatable({a=1}, {__newindex = function(t, k, v) rawset(t, 'k', tostring(k) .. v) end}) t[nil] = 1 return t.k
local function f(...) return arg.n, arg[2], #arg end return {f(1, 2, 3)}
local function f(a, ...) local b = {...} return type(arg), #b end return {f(1, 2, 3)}
local function f(...) return function() return arg[1] end end return f(7)()
local function f(...) arg[1] = 5 return arg[1] + arg.n end return f()
local function f(arg, ...) return type(arg) end return f(7)
return {xpcall(error, function() return 1, 2 end)}
return {xpcall(error, 'x')}
return {xpcall(error, function() error('again') end)}
return {pcall(pcall, pcall)}
return {pcall()}
return (tostring(tostring):gsub('0x%x+', ''))
return {#string.format('%c', 0), string.format('%5c|%c', 0, 65), tonumber('-1', 16) == 2^64-1, tonumber('99999999999999999999', 16) == 2^64-1, tonumber('z', 36), tonumber('8', 8), tonumber('', 16), tonumber('0x1f', 16)}
local f = function(x) return x end return loadstring('local f = ... return ' .. string.rep('f(', 150) .. '1' .. string.rep(')', 150))(f)
for i = 1, 10001 do coroutine.wrap(function() end) end return 1
local c = coroutine.create(function(a, b) return a + b end) return {coroutine.status(c), select(2, coroutine.resume(c, 1, 2)), coroutine.status(c)}
return {string.rep('(', 100):find('%b()'), ('aXb'):find('%u'), ('a_b'):gsub('%_', '.'), ('x-y'):match('[%-x]+')}
local t = {} for i = 1, 3 do t = {map = {a = t, b = {set = {x = true}}}} end return t
-- long brackets
return [[a [[ b]]
--[[ x [[ y ]] return 1
return [=[a [=[ b ]] ]=]
return [[a [[ b]] c]]
return [[[[]]
-- constructors store positional items in batches of 50
return ({'x',[1]='y'})[1]
return ({[1]='y','x'})[1]
return {'a','b',[2]='c',[3]='d',(function() return 'e' end)()}
return tostring(({nil,[1]='y'})[1])
local r = {} for n = 48, 52 do local t = loadstring('return {' .. ('"p",'):rep(n) .. '[1]="k",[' .. n .. ']="k"}')() r[#r+1] = t[1] .. t[n] end return r
return #{1,2,nil,4,x=1,nil}
local r = {} for k in pairs({10,20,[5]=1,a=1,[3]=2,b=2,unpack({1,2})}) do r[#r+1] = k end return r
-- error values
error({err=5})
error({err=5.5})
error({err='a', source='s', line=7})
error({err=''})
error({err='-X y'})
error(setmetatable({}, {__tostring=function() return 'x' end}))
error(true)
error(5, 0)
error(cjson.null)
error('x', 2)
return {err=5}
return {ok=5}
return {err=''}
return {err='-X y'}
return {double='1.5'}
return {big_number=5}
return setmetatable({}, {__index={err='MY meta'}})
return {pcall(error, {err=5})}
return {pcall(error, 5)}
return {pcall(assert, false, 5)}
return {pcall(assert, false, {})}
return {pcall(assert, false, 'a\0b')}
-- the API converts its arguments
return redis.log(3.14, 'x')
return redis.log(-0.5, 'x')
return redis.log('0', 'x')
return redis.log(4, 'x')
return redis.log(0, {}, nil, 'x')
return redis.setresp(2.5)
return redis.setresp('3')
return redis.set_repl(1.5)
return redis.set_repl('x')
return redis.set_repl(-0.5)
return redis.error_reply(5)
return redis.status_reply(5)
return redis.error_reply('A b\r\n')
return redis.error_reply('\r\nb\r\n')
return redis.error_reply(' a')
return redis.acl_check_cmd('get')
return redis.acl_check_cmd(5)
return redis.call('echo', 1e19)
return redis.call('echo', 0.1+0.2)
return _G[{}]
return _G[5]
return _G[nil]
return redis.nope
return getmetatable(_G).__index()
-- names in errors
local a return (a) + 1
local a return 1 + ((a))
local a = {} return (a.b).c
local a = {} return (a.b)()
local a = {} return a[('b')].c
local a return (a) .. 'x'
local a return 'x' .. ('y' .. a)
local a return #(a)
local a return -(a)
local a return (function() return (a).x end)()
local a; (a).x = 1
local a return (a):m()
return (string.rep)()
local a, b return (a or b).x
local a, b = 1 return (a and b).x
local a = {} return (a.x or a.y).z
local a = {} return (a.x and a.y) + 1
local a return (true and a).x
local a return (1 and a).x
local a return (nil or a).x
local a return (false or a).x
local a return (a or nil).x
local a return (a or {}) + 1
local a = {} return a[1].x
local a = setmetatable({}, {__index=5}) return a.x
local a = setmetatable({}, {__newindex=5}) a.x = 1
local a = setmetatable({}, {__add=5}) return a + 1
local a = setmetatable({}, {__concat=5}) return a .. 1
local a = setmetatable({}, {__call=5}) return a()
local a = setmetatable({}, {__index=string.rep}) return a.x
local a = setmetatable({}, {__add=string.rep}) return a + 1
local a = setmetatable({}, {__concat=function() return {} end}) return 'x' .. a .. 'y'
for k in 5 do end
for k in next, 5 do end
for k in string.rep do end
for k in ipairs({}), 5, 0 do end
return {} < coroutine.create(function() end)
local a = {} return a['x\0y'].z
-- order of evaluation
local a = 1 local function f() a = 10 return 1 end return a + f()
local a = 1 local function f() a = 10 return 1 end return (a) + f()
local a = 1 local function f() a = 10 return 5 end return tostring(a < f())
local a = 1 local function f() a = 10 return 10 end return tostring(a == f())
local a = 1 local function f() a = 10 return 1 end return a .. f()
local t = {1} local function f() t = {2} return 1 end return t[f()]
local t, i = {0, 0}, 1 local function f() i = 2 return 7 end t[i] = f() return t
local t = {0} local function f() t = {1} return 7 end t[1] = f() return t
local t, i = {0, 0}, 1 local function f() i = 2 return 7 end local x t[i], x = f(), 1 return t
local t, i = {0, 0}, 1 local function f() return i end t[i], i = 5, 2 return t
local i = 1 local function f() i = 2 return 7 end return {[i] = f()}
local a a, a = 1, 2 return a
local n = 0 local function f() n = n + 1 return 1 end pcall(function() for i = {}, f(), f() do end end) return n
local r = {} for i = 0.1, 2 do r[#r+1] = ('%.17g'):format(i) end return r
local n = 0 for i = 1, 2, math.huge do n = n + 1 end return n
local n = 0 for i = 2, 1, 0 do n = n + 1 if n > 3 then break end end return n
local r = {} for i = '1', '3' do r[i] = type(i) i = 7 end return r
local r = {} for i = 3, 0.5, -1 do r[#r+1] = i end for i = -3, -0.5 do r[#r+1] = i end return r
local n = 0 for i = 1, 0/0 do n = n + 1 end for i = 1, math.huge do n = n + 1 if i == 3 then break end end return n
local r = {} for i = 1, 3 do r[i] = function() return i end end return {r[1](), r[3]()}
return {tostring(5 % 0 ~= 5 % 0), -5 % 3, 5 % -3, tostring(5.5 % 2), tostring((2^53 - 1) % 10), tostring(2^60 % 7)}
-- syntax errors
return select(2, loadstring('local a' .. (',a'):rep(200)))
return select(2, loadstring('(a), b = 1'))
return select(2, loadstring('a, f(), c = 1'))
return select(2, loadstring('a.b'))
return select(2, loadstring('return {a b}'))
return select(2, loadstring('x = 1;;'))
return select(2, loadstring('return 1..2'))
return select(2, loadstring('\27Lua'))
return select(2, loadstring('return "\\300"'))
return select(2, loadstring('function a:b.c() end'))
return select(2, loadstring('return function\n(\n) x = 1'))
return select(2, pcall(loadstring('local a\na.x =\n1\n+\n2', '=c')))
return select(2, pcall(loadstring('x =\n1', '=c')))
return select(2, pcall(loadstring('local a, b\na.x, b =\n1,\n2', '=c')))
return select(2, pcall(loadstring('local a\nfunction a.x()\nend', '=c')))
return select(2, pcall(loadstring('local a\nreturn {\n1,\n[a] = 1\n}', '=c')))
return select(2, pcall(loadstring('for i = 1,\n{}\ndo\nend', '=c')))
return select(2, pcall(loadstring('local a\nreturn a\n:m(\n1)', '=c')))
return select(2, pcall(loadstring('local a\nreturn type(\na.x\n)', '=c')))
return select(2, pcall(loadstring('return type(\nnope\n)', '=c')))
return select(2, pcall(loadstring('return type(\nnope,\n1)', '=c')))
return select(2, pcall(loadstring('return {\n1,\nnope\n}', '=c')))
return select(2, pcall(loadstring('local a = {}\nreturn a\n.b\n.c\n.d', '=c')))
return select(2, pcall(loadstring('error("x") --' .. ('a'):rep(80))))
return select(2, loadstring('?' .. ('a'):rep(80)))
return select(2, loadstring('?', '@' .. ('ab'):rep(50)))
return select(2, loadstring('?', '=' .. ('ab'):rep(50)))
return select(2, pcall(loadstring('error("x")', '@' .. ('ab'):rep(50))))
loadstring('error("x")')()
loadstring('error("x")', '=c')()
-- base library
return type(tostring(setmetatable({}, {__tostring=function() return 5 end})))
return type(tostring(setmetatable({}, {__tostring=function() end})))
return select('#x', 1, 2)
return select('#', ipairs({})({}, 0))
return tostring(pairs({}) == next)
return {collectgarbage('setpause', 100), collectgarbage('setpause', 200), collectgarbage('setstepmul', 200)}
return {xpcall(function() error('a') end, function(e) return e, 2 end)}
return {pcall(function() coroutine.wrap(function() error(5, 0) end)() end)}
local function f(...) local a, b = ... return b, a end return {f(1, 2, 3)}
local function f(a, b, c) return type(c) end local function g(n) if n > 0 then return (g(n-1)) .. '' end return f(1) end for i = 1, 300 do g(i) end return 1
return {unpack({1,2,3}, -1, 1)}
local t = {1,2,3} table.foreach(t, function(k) t[k] = nil end) return #t
return table.concat(5, {})
local t = setmetatable({}, {__newindex=function() end}) t[nil] = 1
return {string.byte('abc', -10)}
return {string.byte('abc', 0)}
return string.byte(('a'):rep(9000), 1, -1)
return string.format('%5s|%-5s|%.1s|%05s|%c', 1, 2, 34, 'a', 65)
return string.format('%.0c|%#.3o|%#.0o|%#x|%+u|% d|%#g|%#.0f', 65, 8, 0, 0, 1, 1, 1, 1)
return string.format('%\200', 1)
return string.format('%g|%g|%g|%.20g', 1e5, 1e6, 1e-5, 0.1)
return string.format('%s', {})
return {string.find('abc', '', 10)}
return {string.gsub('abc', '', '-')}
return {string.gsub('abc', 'b', true, 'x')}
return {string.find('a]b', '[]]'), string.find('a-b', '[a-]+'), string.find('a^', '[%^]')}
return {tostring('a' < 'B'), tostring('a\0b' < 'a\0c'), tostring('\200' < 'a')}
return {tostring(select(2, math.modf(-3))), tostring(math.ceil(-0.5)), tostring(1e15), tostring(2^63)}
return bit.band(1, {}, 'x')
return bit.tohex(255, nil)
-- cjson
return cjson.decode('[01, +1, 0x10, 1., 1e2, -2, 12345678901234567]')
return cjson.encode(cjson.decode('[-0, 0.1, 1.5e300, -1.25, 123456789.12345, 1E-2]'))
return cjson.decode('[.5]')
return cjson.decode('[1e]')
return cjson.decode('[-]')
return cjson.decode('[1.2.3]')
return cjson.decode('[12abc]')
return cjson.decode('[+]')
return cjson.decode('"ab\0c"')
return cjson.decode('"a\\n\0c"')
return cjson.decode('[1]\0x')
return cjson.decode('[1,\0]')
return cjson.decode('{"a":1,}')
local c = cjson.new() c.decode_invalid_numbers(false) local r = {} for _, s in ipairs({'01', '+1', '0x1', '-inf', 'nan', '-01', '1.', '-.5'}) do r[#r+1] = tostring(select(2, pcall(c.decode, s))) end return r
local t = cjson.decode('[1,2,3,4,5]') t[8] = 1 return #t
return cjson.encode(cjson.decode('[{"id":1,"name":"a","tags":[],"x":null,"yy":true},{"id":2,"name":"b","tags":[1],"x":1,"yy":2},{"id":1,"id":2},{"id":3,"id":4},{"id":5,"name":6}]'))
return cjson.encode({[true]=1})
return cjson.encode({[1.5]=1})
local c = cjson.new() c.encode_invalid_numbers('null') return {c.encode_invalid_numbers(), c.encode(1/0)}
return cjson.new().encode_keep_buffer(5)
return cjson.new().encode_keep_buffer({})
return cjson.new().encode_sparse_array(true, -1)
return type(cjson.decode_array_with_array_mt)
return #cjson.null
-- cmsgpack and struct
return cmsgpack.unpack('\129\192\1')
return type(cmsgpack.unpack(('\145'):rep(300) .. '\1'))
return {cmsgpack.unpack_limit('\1\2\3', 0, 1)}
return struct.pack('b\0b', 1, 2)
return struct.pack('=b', 1)
return {struct.unpack('c1c0', '2abc')}
return struct.size('z')
return struct.pack('i16', -1)
-- empty blocks, counted loops and quick arithmetic
do end do do end end if true then else end if false then elseif true then end repeat until true for k in pairs({1}) do end return select('#', (function() do end end)())
local r = {} for _, p in ipairs({{1,0,1},{1,0,2},{1,1,5},{1,10,3},{10,1,-3},{1,2,-3},{1,64,1},{1,65,1},{200,-200,-3},{2^52-2,2^52+1,1}}) do local n, last = 0, 0 for i = p[1], p[2], p[3] do n = n + 1 last = i end r[#r+1] = {n, last} end return r
local function deep(n) if n > 0 then return 1 + deep(n - 1) end return 0 end local s = 0 for i = 1, 20 do s = s + deep(i * 100) + i end return s
local a, b, c = '3', 4 c = a + b a = b * 2 b = a / 2 c = c % b return {a, b, c, a - b, a >= b, a <= 8, a > 8}
local a = 0/0 return {a < 1, a > 1, a <= a, a >= a, a == a, a ~= a}
local a, b = 1, {} a = a + b
local a, b = 1, 'x' return a < b
-- the cache of a field follows the table
local function x(t) return t.x end local t = {x = 1} local r = {x(t)} for i = 1, 20 do t['k' .. i] = i r[#r+1] = x(t) end t.x = nil r[#r+1] = tostring(x(t)) r[#r+1] = x({y = 5, x = 2}) r[#r+1] = x(setmetatable(t, {__index = {x = 3}})) return r
local n, t = 0, {x = 1} setmetatable(t, {__newindex = function() n = n + 1 end}) for i = 1, 3 do t.x = nil end return n
for _, t in ipairs({{pi = 1}, math}) do t.pi = 3 end
local t, r = {a=1, b=2, c=3, 4, 5}, {} for k in pairs(t) do t[k] = nil r[#r+1] = k end return r
local t, n = {1}, 0 for i, v, w in ipairs(t) do n = n + v i = 50 if v < 9 then t[v + 1] = v + 1 end end return n
local r = {} for i, v in ipairs({}), {5, 6, 7}, 1 do r[#r+1] = v end for k in pairs({}), {5, 6, 7}, 2 do r[#r+1] = k end return r
for k in pairs({}), {}, 'x' do end
local function f(...) return ... end local function g(a, ...) return a, ... end return {f(g(f(1, 2, 3)))}
local t = {} for i = 1, 100 do t[i] = {['k' .. i % 3] = i, n = {i}} t[i].m = {} for j = 1, i do t[i].m['f' .. j] = j end end return {redis.sha1hex(cjson.encode(cjson.decode(cjson.encode(t)))), redis.sha1hex(cmsgpack.pack(cmsgpack.unpack(cmsgpack.pack(t))))}
return cjson.encode({cmsgpack.unpack('\147\192\1\2\130\161a\192\161b\1\147\1\192\3')})
return cjson.encode(cjson.decode('[0.12345678901234567, 1e-400, 0x1p4, 1e+2, 1.e1]'))
return cjson.decode('[1-2]')
return cjson.decode('[1_0]')
return select(2, pcall(loadstring('local a\nreturn (a.x\n)\n+ 1', '=c')))
return select(2, pcall(loadstring('local a\nreturn a.x\nor 1', '=c')))
return select(2, pcall(loadstring('local a\nreturn a.x\n.. 1', '=c')))
return select(2, pcall(loadstring('local a\nreturn a.x\n, 1', '=c')))
local s = '' for i = 0, 255 do s = s .. string.char(i) .. 'ab' end return {cjson.encode(s), #cjson.encode(s:rep(100))}
redis.call('set', 'n', '-9223372036854775807') return {tostring(redis.call('decr', 'n')), redis.call('del', 'n')}
return string.format('%d|%d|%g|%G|%.0f|%e|%#.3g|%#.0f|%.10g|%g', -0.5, -2^53, 1e-5, 1e21, 2.5, 12345.678, 1, 1, 1e10, 100000)
local t = {1, nil, 3} t[2^26] = 4 return {t[1], tostring(t[2]), t[3], tostring(t[4]), t[67108864], tostring(t[0]), setmetatable({nil, 2}, {__index = {7}})[1]}
