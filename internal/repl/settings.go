package repl

import (
	"net"
	"strconv"
	"strings"
	"time"
)

// Moment holds the time and the stream offsets at the start of a step.
type Moment struct {
	Now     time.Duration // on a monotonic clock
	Wall    int64         // milliseconds since the epoch
	Start   int64         // the driver can send the stream after this offset
	End     int64         // the offset of the stream's last byte
	Durable int64         // how far the AOF is synced; -1 without a complete AOF
	// LocalWrites says that the data holds changes which the stream lacks.
	LocalWrites bool
}

// Settings is the configuration of a node. It may change between steps.
type Settings struct {
	Timeout     time.Duration // repl-timeout
	DualChannel bool          // dual-channel-replication-enabled
	Primary     PrimarySettings
	Replica     ReplicaSettings
}

// PrimarySettings concern a node's peers.
type PrimarySettings struct {
	BacklogSize   int64         // repl-backlog-size, in bytes
	BacklogTTL    time.Duration // repl-backlog-ttl; 0 for ever
	PingPeriod    time.Duration // repl-ping-replica-period
	Timestamps    bool          // repl-timestamps
	Diskless      bool          // repl-diskless-sync
	DisklessDelay time.Duration // repl-diskless-sync-delay
	DisklessBatch int           // repl-diskless-sync-max-replicas; 0 for no limit
	RDBVersion    int           // repl-rdb-version; 0 for auto
	FileVersion   int           // rdb-version; with auto, the version in which the data was loaded
	FileAuto      bool          // rdb-version is auto
	MinReplicas   int           // min-replicas-to-write
	MaxLag        time.Duration // min-replicas-max-lag

	// client-output-buffer-limit replica. The sizes are in bytes, and 0 is no limit.
	HardLimit, SoftLimit int64
	SoftLimitFor         time.Duration
	// SpillAllowance is how many bytes may wait for the disk without counting against those limits.
	SpillAllowance int64

	StopWhenReplaced bool // stop-writes-when-replaced
}

// ReplicaSettings concern a node's link to its primary.
type ReplicaSettings struct {
	User, Password string // primaryuser, primaryauth
	AnnounceHost   string // replica-announce-ip
	AnnouncePort   int
	Version        string // the version of Valkey that this server claims to be
	KeepData       bool   // replica-refuse-empty-primary
}

// Addr is where a server listens.
type Addr struct {
	Host string
	Port int
}

// String returns host:port, without brackets around an IPv6 address, as Valkey prints it.
func (a Addr) String() string { return a.Host + ":" + strconv.Itoa(a.Port) }

func (a Addr) equal(b Addr) bool { return a.Port == b.Port && strings.EqualFold(a.Host, b.Host) }

// HostPort returns the address in the form that package net dials.
func (a Addr) HostPort() string { return net.JoinHostPort(a.Host, strconv.Itoa(a.Port)) }
