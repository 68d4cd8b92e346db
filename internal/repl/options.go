package repl

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"sigrun/internal/base/num"
	"sigrun/internal/net/resp"
)

// Options is what a replica says about itself with REPLCONF before it asks for data.
type Options struct {
	Addr         Addr // the replica's listening address; Host defaults to the connection's
	Version      int  // the major version of Valkey; 0 for Redis, and for Valkey before 8
	MinorVersion int
	NodeID       string // cluster node ID; the driver validates and sets it

	EOF         bool // the replica can read a snapshot of unknown length
	PSync2      bool // the replica understands +CONTINUE with a new ID
	DualChannel bool // the replica can fetch the snapshot on a second connection
	Redis8      bool // the replica named a capability that only Redis 8 has

	SnapshotOnly        bool // rdb-only: send no stream after the snapshot
	NoKeys, NoFunctions bool // what to leave out of the snapshot

	// Archiver marks a peer that only stores or copies the stream. It does not count as a replica for WAIT, Sentinel,
	// failover or shutdown.
	Archiver bool

	SnapshotChannel bool   // this is the snapshot connection of a dual-channel sync
	SnapshotPeer    PeerID // on a dual-channel main connection: the snapshot connection
}

// isBackup reports whether the peer wants a snapshot and will never ask for the stream, on any connection.
func (o *Options) isBackup() bool { return o.SnapshotOnly && !o.SnapshotChannel }

// maxHostLength bounds an announced host name, in bytes.
const maxHostLength = 256

// ValidHost reports whether a host name can appear in INFO and in a config file without
// changing how they parse.
func ValidHost(host string) bool {
	isSeparator := func(r rune) bool { return r <= ' ' || strings.ContainsRune(`,"'`, r) }
	return len(host) < maxHostLength && !strings.ContainsFunc(host, isSeparator)
}

// SetOption applies one option of REPLCONF, other than ACK and GETACK, to the options of a connection. It may run
// concurrently with writes.
func (p *Primary) SetOption(o *Options, name, value string) error {
	if !strings.EqualFold(name, "set-rdb-client-id") {
		return o.set(name, value)
	}
	id, ok := num.ParseInt([]byte(value))
	if !ok {
		return errNotInteger
	}
	if !p.Pinned(PeerID(id)) {
		return Error("ERR Unrecognized RDB client id " + value)
	}
	o.SnapshotPeer = PeerID(id)
	return nil
}

// set applies an option that does not depend on other connections.
func (o *Options) set(name, value string) error {
	set, ok := optionSetters[strings.ToLower(name)]
	if !ok {
		return Error("ERR Unrecognized REPLCONF option: " + name)
	}
	return set(o, value)
}

var optionSetters = map[string]func(o *Options, value string) error{
	"listening-port":      (*Options).setPort,
	"ip-address":          (*Options).setHost,
	"capa":                (*Options).addCapability,
	"version":             (*Options).setVersion,
	"rdb-filter-only":     (*Options).setFilter,
	"rdb-only":            func(o *Options, v string) error { return setFlag(&o.SnapshotOnly, v) },
	"rdb-channel":         func(o *Options, v string) error { return setFlag(&o.SnapshotChannel, v) },
	"archiver":            func(o *Options, v string) error { return setFlag(&o.Archiver, v) },
	"set-cluster-node-id": func(*Options, string) error { return errNoCluster },
}

const (
	errNotInteger = Error("ERR value is not an integer or out of range")
	errNoCluster  = Error("ERR This instance has cluster support disabled")
)

func setFlag(flag *bool, value string) error {
	switch n, ok := num.ParseInt([]byte(value)); {
	case !ok:
		return errNotInteger
	case n != 0 && n != 1:
		return Error("ERR value is out of range, value must between 0 and 1")
	}
	*flag = value == "1"
	return nil
}

func (o *Options) setPort(value string) error {
	n, ok := num.ParseInt([]byte(value))
	if !ok {
		return errNotInteger
	}
	o.Addr.Port = int(int32(n))
	return nil
}

func (o *Options) setHost(value string) error {
	if len(value) >= maxHostLength {
		const format = "ERR REPLCONF ip-address provided by replica instance is too long: %d bytes"
		return Error(fmt.Sprintf(format, len(value)))
	}
	if !ValidHost(value) {
		return Error("ERR REPLCONF ip-address provided by replica instance is not a host name or address")
	}
	o.Addr.Host = value
	return nil
}

func (o *Options) addCapability(name string) error {
	known := map[string]*bool{
		"eof":              &o.EOF,
		"psync2":           &o.PSync2,
		"dual-channel":     &o.DualChannel,
		"rdb-channel-repl": &o.Redis8,
	}
	if flag := known[strings.ToLower(name)]; flag != nil {
		*flag = true
	}
	return nil
}

func (o *Options) setVersion(value string) error {
	parts := strings.Split(value, ".")
	invalid := func(part string) bool {
		_, err := strconv.ParseUint(part, 10, 8)
		return err != nil
	}
	if len(parts) != 3 || slices.ContainsFunc(parts, invalid) {
		return Error("ERR Unrecognized version format: " + value)
	}
	o.Version, _ = strconv.Atoi(parts[0])
	o.MinorVersion, _ = strconv.Atoi(parts[1])
	return nil
}

func (o *Options) setFilter(value string) error {
	wanted, ok := resp.AppendWords(nil, []byte(value))
	if !ok {
		return Error("ERR Missing rdb-filter-only values")
	}
	for _, word := range wanted {
		if !strings.EqualFold(string(word), "functions") {
			return Error("ERR Unsupported rdb-filter-only option: " + string(word))
		}
	}
	o.NoKeys = true
	o.NoFunctions = len(wanted) == 0
	return nil
}
