package config

import (
	"math"

	"sigrun/internal/storage/value"
)

// The values of AppendFsync.
const (
	FsyncEverySec int64 = iota
	FsyncAlways
	FsyncNo
)

// The values of MaxMemoryPolicy.
const (
	EvictVolatileLRU int64 = iota
	EvictVolatileLFU
	EvictVolatileRandom
	EvictVolatileTTL
	EvictAllKeysLRU
	EvictAllKeysLFU
	EvictAllKeysRandom
	EvictNothing
	EvictVolatileLRM
	EvictAllKeysLRM
	EvictVolatileAdaptive
	EvictAllKeysAdaptive
)

// The values of ValueCompression.
const (
	CompressNothing int64 = iota
	CompressIdle
	CompressAuto
)

// The values of LogLevel, from most to least verbose.
const (
	LevelDebug int64 = iota
	LevelVerbose
	LevelNotice
	LevelWarning
	LevelNothing
)

// The values of LogFormat.
const (
	LogLegacy int64 = iota
	LogLogfmt
	LogJSON
)

// The values of LogTimestampFormat.
const (
	TimestampLegacy int64 = iota
	TimestampISO8601
	TimestampMilliseconds
)

// The values of EnableDebugCommand, EnableModuleCommand and EnableProtectedConfigs.
const (
	AllowNobody int64 = iota
	AllowAll
	AllowLocal // clients on the machine itself
)

// The values of ProtectedMode.
const (
	ProtectedNo      int64 = iota
	ProtectedYes           // admits clients on this machine
	ProtectedPrivate       // also admits those with a private address
)

// The values of SanitizeDumpPayload.
const (
	SanitizeNo int64 = iota
	SanitizeYes
	SanitizeClients
)

// The values of ReplDisklessLoad.
const (
	DisklessLoadDisabled int64 = iota
	DisklessLoadOnEmptyDB
	DisklessLoadSwapDB
	DisklessLoadFlushBeforeLoad
)

// The values of PropagationErrorBehavior.
const (
	PropagationErrorIgnore int64 = iota
	PropagationErrorPanic
	PropagationErrorPanicOnReplicas
)

// The values of ACLPubSubDefault.
const (
	PubSubAllChannels int64 = iota
	PubSubResetChannels
)

// RDBVersionAuto is the value "auto" of RDBVersion and ReplRDBVersion. Their other values are versions.
const RDBVersionAuto = 0

// The values of RDBVersionCheck.
const (
	RDBVersionStrict int64 = iota
	RDBVersionRelaxed
)

// The values of OOMScoreAdj.
const (
	OOMScoreNo int64 = iota
	OOMScoreRelative
	OOMScoreAbsolute
)

// oomScoreAdjModes takes yes and relative as the same.
var oomScoreAdjModes = enumKind{
	names:   []string{"no", "yes", "relative", "absolute"},
	numbers: []int64{OOMScoreNo, OOMScoreRelative, OOMScoreRelative, OOMScoreAbsolute},
}

// The values of Supervised.
const (
	SupervisedUpstart int64 = iota
	SupervisedSystemd
	SupervisedAuto
	SupervisedNo
)

// The bits of ShutdownOnSIGINT and ShutdownOnSIGTERM. By default no bit is set, and the server saves if it has save
// points.
const (
	ShutdownSave int64 = 1 << iota
	ShutdownNoSave
	ShutdownNow
	ShutdownForce
	ShutdownSafe
	ShutdownFailover
)

var shutdownOptions = flagEnum(saveAndNoSave, "default", "save", "nosave", "now", "force", "safe", "failover")

// The values of ClusterPreferredEndpointType.
const (
	EndpointIP int64 = iota
	EndpointHostname
	EndpointUnknown
)

// The values of ClusterReplicaNoFailover.
const (
	NoFailoverNo int64 = iota
	NoFailoverYes
	NoFailoverIfEmpty
)

// The values of ClusterConfigSaveBehavior.
const (
	ClusterSaveSync int64 = iota
	ClusterSaveBestEffort
)

// The values of TLSAuthClients.
const (
	TLSAuthNo int64 = iota
	TLSAuthYes
	TLSAuthOptional
)

// The values of TLSAuthClientsUser.
const (
	TLSUserFromCN int64 = iota
	TLSUserFromURI
	TLSUserOff
)

// saveAndNoSave refuses shutdown flags that contradict each other.
func saveAndNoSave(bits int64) error {
	if bits&ShutdownSave != 0 && bits&ShutdownNoSave != 0 {
		return errSaveAndNoSave
	}
	return nil
}

// Limits returns the settings that control how values are encoded, such as the listpack thresholds.
func (s *Store) Limits() *value.Limits {
	n := func(id ID) int { return int(min(s.Int(id), math.MaxInt)) }
	return &value.Limits{
		ListSize:     n(ListMaxListpackSize),
		ListCompress: n(ListCompressDepth),
		HashEntries:  n(HashMaxListpackEntries),
		HashValue:    n(HashMaxListpackValue),
		SetInts:      n(SetMaxIntsetEntries),
		SetEntries:   n(SetMaxListpackEntries),
		SetValue:     n(SetMaxListpackValue),
		ZSetEntries:  n(ZSetMaxListpackEntries),
		ZSetValue:    n(ZSetMaxListpackValue),
		StreamBytes:  n(StreamNodeMaxBytes),
		StreamNodes:  n(StreamNodeMaxEntries),
		IDMPSeconds:  n(StreamIDMPDuration),
		IDMPRecords:  n(StreamIDMPMaxSize),
		HLLSparse:    n(HLLSparseMaxBytes),
	}
}
