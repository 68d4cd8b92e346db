local n = server.call('SET', KEYS[1], ARGV[1])
server.debug(n)
return 7
