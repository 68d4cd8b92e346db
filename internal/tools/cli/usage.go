package cli

const usage = `%[1]s

Usage: %[2]s [OPTIONS] [cmd [arg [arg ...]]]

Without a command, it reads commands from standard input. Type "help" there.

Connecting:
  -h HOST, -p PORT         the server; 127.0.0.1 and 6379 by default
  -s PATH                  a Unix socket instead
  -u URL                   valkey://[[user:]password@]host[:port][/db]; valkeys:// for TLS
  -a, --pass PASSWORD      others can glimpse it; prefer the variable VALKEYCLI_AUTH
  --askpass                ask for the password
  --user NAME              the ACL user to log in as
  --no-auth-warning        do not warn about a password on the command line
  -n DB                    the database
  -t SECONDS               how long connecting may take
  -2, -3                   speak RESP2 or RESP3
  -4, -6                   try IPv4 or IPv6 first
  --mptcp                  use Multipath TCP
  -c                       follow MOVED, ASK and REDIRECT
  --production             on a terminal, ask before SHUTDOWN and similar commands

TLS:
  --tls                    use TLS
  --cacert FILE            the authorities to trust; the system's by default
  --cacertdir DIR          the same from a directory
  --insecure               trust any certificate
  --cert FILE, --key FILE  the client's certificate and key
  --sni NAME               the server name to send
  --tls-ciphers LIST       the ciphers for TLS 1.2, in OpenSSL's notation
  --tls-ciphersuites LIST  the same for TLS 1.3

Input:
  -r N                     run the command N times; -1 for ever
  -i SECONDS               the pause between commands, scans or reports
  -x                       take the last argument from standard input
  -X TAG                   replace the argument TAG with standard input
  --quoted-input           arguments may contain quotes and escapes, such as "\x00"
  --eval FILE              run a Lua script: --eval FILE key... , arg...
  --ldb                    debug that script and discard its changes
  --ldb-sync-mode          debug it, block the server meanwhile, and keep its changes
  --pipe                   send standard input as it is, for bulk loading
  --pipe-timeout SECONDS   how long to wait for its last replies; 30 by default, 0 for ever

Output:
  --raw, --no-raw          only the values, or with types; raw unless on a terminal
  -d TEXT, -D TEXT         in raw output, what separates elements and what ends a reply
  --csv                    one line of CSV for each reply
  --json, --quoted-json    JSON, the latter in ASCII; both use RESP3 unless -2 is given
  --show-pushes yes|no     print RESP3 pushes; yes on a terminal
  -e                       exit with status 1 after an error reply
  --verbose                say more, where there is more to say

Keys:
  --scan                   list them
  --bigkeys                find those with the most elements
  --memkeys                find those that take the most memory
  --memkeys-samples N      the same, estimated from N elements each
  --hotkeys                find the 16 most used; needs an LFU maxmemory-policy
  --hotkeys-count N        find the N most used
  --pattern GLOB           only the keys that match
  --quoted-pattern GLOB    the same, with quotes and escapes
  --count N                keys for each SCAN; 10 by default

Measuring:
  --stat                   keys, memory, clients and requests, each second
  --latency                round trips in ms; for one second, unless on a terminal
  --latency-history        the same, starting anew every 15 seconds
  --latency-dist [--mono]  the same as a spectrum of colours or greys
  --intrinsic-latency N    for N seconds, the pauses that this machine causes
  --lru-test N             write and read N keys named lru:*, and show the hit rate

Replication:
  --rdb FILE               fetch a snapshot; "-" for standard output
  --functions-rdb FILE     the same with only the functions
  --replica                print the commands that a replica receives

Cluster:
  --cluster COMMAND ...    create, check, repair or reshape one; see --cluster help

  --help, --version
`
