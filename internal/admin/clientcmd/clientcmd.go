// Package clientcmd implements the connection commands. They set a client's identity and
// protocol, and let it inspect and control other clients.
//
//	connection.go  PING, ECHO, SELECT, QUIT, RESET
//	hello.go       HELLO and AUTH
//	client.go      CLIENT subcommands for the caller's connection
//	filter.go      the filters of CLIENT LIST and CLIENT KILL
//	list.go        CLIENT LIST
//	others.go      CLIENT subcommands for other connections: KILL, PAUSE, UNBLOCK
//	tracking.go    CLIENT TRACKING and related subcommands
//	monitor.go     MONITOR
package clientcmd

import "sigrun/internal/command"

// Handlers are the commands of this package by full name.
func Handlers() map[string]command.Handler {
	return map[string]command.Handler{
		"auth":                 auth,
		"echo":                 echo,
		"hello":                hello,
		"monitor":              monitor,
		"ping":                 ping,
		"quit":                 quit,
		"readonly":             setReadOnly(true),
		"readwrite":            setReadOnly(false),
		"reset":                reset,
		"select":               selectDB,
		"client|caching":       caching,
		"client|capa":          capa,
		"client|getname":       getName,
		"client|getredir":      getRedir,
		"client|help":          help,
		"client|id":            id,
		"client|import-source": importSource,
		"client|info":          info,
		"client|kill":          kill,
		"client|list":          list,
		"client|no-evict":      noEvict,
		"client|no-touch":      noTouch,
		"client|pause":         pause,
		"client|reply":         reply,
		"client|setinfo":       setInfo,
		"client|setname":       setName,
		"client|tracking":      track,
		"client|trackinginfo":  trackingInfo,
		"client|unblock":       unblock,
		"client|unpause":       unpause,
	}
}
