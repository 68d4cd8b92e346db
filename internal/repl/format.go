package repl

import (
	"cmp"
	"strings"
)

// The RDB versions that replicas read, by the oldest server that does.
const (
	rdbRedis5   = 9
	rdbRedis70  = 10
	rdbRedis72  = 11
	rdbRedis74  = 12
	rdbRedis88  = 14
	rdbValkey90 = 79 // as in package rdb; the file says 80
	rdbValkey9  = 80
	rdbValkey92 = 81
)

// Format describes a snapshot. Peers that need the same format share one.
type Format struct {
	Version             int // RDB format version
	Upgrade             int // a version to take instead if it suits the data better; 0 for none
	NoKeys, NoFunctions bool
	ToDisk              bool // save it as the RDB file first, and send it with its length
}

// chooseFormat returns the snapshot format for a peer with these options. reads is the RDB version detected by probing
// a peer that announced no version, or 0.
func chooseFormat(o *Options, legacy bool, reads int, s *PrimarySettings) Format {
	format := Format{NoKeys: o.NoKeys, NoFunctions: o.NoFunctions}
	switch {
	case versionUnknown(o, legacy, s) && o.Redis8: // 8.8 misreads some listpacks of the earlier releases
		format.Version, format.Upgrade = max(reads, rdbRedis74), rdbRedis88
	case versionUnknown(o, legacy, s):
		format.Version = cmp.Or(reads, rdbRedis70)
	case s.RDBVersion != 0:
		format.Version = s.RDBVersion
	case o.Version == 9 && o.MinorVersion == 0:
		format.Version = rdbValkey90
	case o.Version >= 9:
		format.Version = rdbValkey9
		if o.Version > 9 || o.MinorVersion >= 2 {
			format.Upgrade = rdbValkey92
		}
	case !o.EOF: // a tool, which gets the file that SAVE would write
		format.Version = s.FileVersion
		if s.FileAuto && s.FileVersion < rdbValkey90 {
			format.Upgrade = rdbValkey9
		}
	case o.Version > 0:
		format.Version = rdbRedis72
	default: // a backup must not fail for the sake of old readers
		format.Version, format.Upgrade = rdbRedis72, rdbValkey9
		if !s.FileAuto {
			format.Version = min(rdbRedis72, s.FileVersion)
		}
	}

	// The file replaces the one that SAVE writes, so it must have the same version and all keys.
	fitsFile := !o.NoKeys && !o.SnapshotChannel && format.Version == s.FileVersion
	format.ToDisk = !o.EOF || !s.Diskless && fitsFile
	return format
}

// versionUnknown reports whether a peer's RDB version is unknown from both its handshake and our settings. Redis 5 to
// 7.4 and Valkey 7.2 all send the same handshake, and so do the tools that imitate them. All releases of Redis 8
// send another.
func versionUnknown(o *Options, legacy bool, s *PrimarySettings) bool {
	isTool := !o.EOF || o.SnapshotOnly || legacy
	return s.RDBVersion == 0 && o.Version == 0 && !isTool
}

// versionProbes lists the probes for replicas that announce no version, oldest first. Each command first appeared in
// the release that reads the RDB version next to it. Without arguments it does nothing, and the error shows whether the
// server knows it, even before AUTH. So we never send a password to an address that a client has chosen.
var versionProbes = []struct {
	command string
	reads   int
}{
	{"TTL", rdbRedis5},
	{"EXPIRETIME", rdbRedis70},
	{"WAITAOF", rdbRedis72},
	{"HTTL", rdbRedis74},
	{"XNACK", rdbRedis88},
	// A Valkey 9 replica would have announced its version, so the probe has reached a different server. Behind NAT that
	// is often the primary itself.
	{"DELIFEQ", 0},
}

func probeCommands() (commands []string) {
	for _, g := range versionProbes {
		commands = append(commands, g.command)
	}
	return commands
}

// versionRead returns the RDB version that a server reads, given its errors for
// probeCommands. It returns 0 if they prove nothing.
func versionRead(errors []string) (version int) {
	if len(errors) != len(versionProbes) {
		return 0
	}
	for i, g := range versionProbes {
		switch {
		case strings.HasPrefix(errors[i], "ERR wrong number of arguments"):
			version = g.reads
		case !strings.HasPrefix(errors[i], "ERR unknown command"):
			return 0
		}
	}
	return version
}

// losses describes the metadata that each old RDB version silently drops.
var losses = map[int]string{
	rdbRedis5:  "when stream consumers were last active, and the counters behind a group's lag",
	rdbRedis70: "when stream consumers were last active",
}

// attempts counts, for each replica that announces no version, the full syncs tried since its last successful one.
type attempts map[Addr]int

// ignoreProbeEvery makes every nth attempt of a replica that keeps failing to sync ignore the version probe, which may
// have reached another server behind the same address. Syncs also fail for other reasons, so most attempts still use
// the probe.
const ignoreProbeEvery = 4

func (a attempts) count(replica Addr) {
	if len(a) >= maxRemembered {
		clear(a)
	}
	a[replica]++
}

// ignoresProbe reports whether the replica's next sync attempt ignores the result of the version probe.
func (a attempts) ignoresProbe(replica Addr) bool { return (a[replica]+1)%ignoreProbeEvery == 0 }

// refusals holds the last reason that was logged for refusing each replica.
type refusals map[Addr]string

// maxRemembered bounds attempts and refusals, because clients choose their keys.
const maxRemembered = 1024

// record notes a refusal, and reports whether its reason is new.
func (r refusals) record(replica Addr, reason string) (isNew bool) {
	isNew = r[replica] != reason
	if len(r) >= maxRemembered {
		clear(r)
	}
	r[replica] = reason
	return isNew
}
