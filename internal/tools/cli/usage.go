package cli

import "sigrun/internal/net/client"

const usage = `%[1]s

Usage: %[2]s [OPTIONS] [cmd [arg [arg ...]]]

Without a command, it reads commands from standard input. Type "help" there.

Connecting:
` + client.AddressUsage + client.LoginUsage + `
Session:
  --askpass                ask for the password
  --no-auth-warning        do not warn about a password on the command line
  -n DB                    the database; a URL can also end in /DB
  -t SECONDS               the connection timeout
  -2, -3                   speak RESP2 or RESP3
  -4, -6                   try IPv4 or IPv6 first
  --mptcp                  use Multipath TCP
  -c                       follow MOVED, ASK and REDIRECT
  --production             on a terminal, ask before SHUTDOWN and similar commands

Input:
  -r N                     run the command N times; -1 repeats forever
  -i SECONDS               the pause between commands, scans or reports
  -x                       take the last argument from standard input
  -X TAG                   replace the argument TAG with standard input
  --quoted-input           arguments may contain quotes and escapes, such as "\x00"
  --eval FILE              run a Lua script: --eval FILE key... , arg...
  --ldb                    debug the --eval script and discard its changes
  --ldb-sync-mode          like --ldb, but block the server and keep the changes
  --pipe                   send standard input as it is, for bulk loading
  --pipe-timeout SECONDS   the reply timeout of --pipe; 30 by default, 0 for none

Output:
  --raw, --no-raw          print raw or formatted replies; formatted on a terminal
  -d TEXT, -D TEXT         the element separator and the reply terminator in raw output
  --csv                    one line of CSV for each reply
  --json, --quoted-json    JSON, or ASCII-only JSON; both use RESP3 unless -2 is given
  --show-pushes yes|no     print RESP3 pushes; yes on a terminal
  -e                       exit with status 1 after an error reply
  --verbose                print more detail

Keys:
  --scan                   list keys; with -c, this and the next modes cover a whole cluster
  --bigkeys                find the keys with the most elements
  --memkeys                find the keys that use the most memory
  --memkeys-samples N      like --memkeys, sampling N elements per key
  --hotkeys                find the 16 most used keys; needs an LFU maxmemory-policy
  --hotkeys-count N        find the N most used keys
  --pattern GLOB           only the keys that match
  --quoted-pattern GLOB    like --pattern, with quotes and escapes
  --count N                keys for each SCAN; 10 by default

Bulk operations, on all primaries of a cluster:
  --delete                 delete the selected keys
  --expire SECONDS         set their TTL
  --export FILE            write them to a new JSON Lines file; "-" for standard output
  --import FILE            create the keys of an export; add --replace to overwrite keys
  --prefix TEXT            select keys by a literal prefix; --pattern also works
  --folder PREFIX          select a row of PREFIXES, such as user:{n}:
  --separator TEXT         the separator for --folder; ":" by default
  --type TYPE              select keys of one type, such as hash or ReJSON-RL
  --no-ttl                 select keys without a TTL
  --min-memory SIZE        select keys that use at least this much memory, such as 1mb
  --all                    select the whole database
  --dry-run                only count the keys
  --yes                    do not ask for confirmation; required in scripts

Measuring:
  --stat                   keys, memory, clients and requests, each second
  --latency                round-trip time in ms; stops after a second unless on a terminal
  --latency-history        like --latency, with a new line every 15 seconds
  --latency-dist [--mono]  the latency distribution, in color or grayscale
  --intrinsic-latency N    measure this machine's scheduling latency for N seconds
  --lru-test N             write and read N keys named lru:*, and show the hit rate

Replication:
  --rdb FILE               fetch a snapshot; "-" for standard output
  --functions-rdb FILE     fetch a snapshot that contains only functions
  --replica                print the commands that a replica receives

Cluster:
  --cluster COMMAND ...    create, check, repair or reshard a cluster; see --cluster help

  --help, --version
`
