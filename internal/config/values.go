package config

import (
	"math"

	"sigrun/internal/storage/value"
)

// The numbers of AppendFsync.
const (
	FsyncEverySec int64 = iota
	FsyncAlways
	FsyncNo
)

// The numbers of MaxMemoryPolicy.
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

// The numbers of ValueCompression.
const (
	CompressNothing int64 = iota
	CompressIdle
	CompressAuto
)

// The numbers of LogLevel, from the most talkative to silence.
const (
	LevelDebug int64 = iota
	LevelVerbose
	LevelNotice
	LevelWarning
	LevelNothing
)

// The numbers of LogFormat.
const (
	LogLegacy int64 = iota
	LogLogfmt
	LogJSON
)

// The numbers of LogTimestampFormat.
const (
	TimestampLegacy int64 = iota
	TimestampISO8601
	TimestampMilliseconds
)

// The numbers of EnableDebugCommand, EnableModuleCommand and
// EnableProtectedConfigs.
const (
	AllowNobody int64 = iota
	AllowAll
	AllowLocal // clients on the machine itself
)

// The numbers of SanitizeDumpPayload.
const (
	SanitizeNo int64 = iota
	SanitizeYes
	SanitizeClients
)

// The numbers of ReplDisklessLoad.
const (
	DisklessLoadDisabled int64 = iota
	DisklessLoadOnEmptyDB
	DisklessLoadSwapDB
	DisklessLoadFlushBeforeLoad
)

// The numbers of PropagationErrorBehavior.
const (
	PropagationErrorIgnore int64 = iota
	PropagationErrorPanic
	PropagationErrorPanicOnReplicas
)

// The numbers of ACLPubSubDefault.
const (
	PubSubAllChannels int64 = iota
	PubSubResetChannels
)

// The numbers of RDBVersionCheck.
const (
	RDBVersionStrict int64 = iota
	RDBVersionRelaxed
)

// The numbers of OOMScoreAdj.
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

// The numbers of Supervised.
const (
	SupervisedUpstart int64 = iota
	SupervisedSystemd
	SupervisedAuto
	SupervisedNo
)

// The bits of ShutdownOnSIGINT and ShutdownOnSIGTERM; none of them is the
// default: save if there are save points.
const (
	ShutdownSave int64 = 1 << iota
	ShutdownNoSave
	ShutdownNow
	ShutdownForce
	ShutdownSafe
	ShutdownFailover
)

var shutdownOptions = flagEnum(saveAndNoSave, "default", "save", "nosave", "now", "force", "safe", "failover")

// The numbers of ClusterPreferredEndpointType.
const (
	EndpointIP int64 = iota
	EndpointHostname
	EndpointUnknown
)

// The numbers of ClusterConfigSaveBehavior.
const (
	ClusterSaveSync int64 = iota
	ClusterSaveBestEffort
)

// The numbers of TLSAuthClients.
const (
	TLSAuthNo int64 = iota
	TLSAuthYes
	TLSAuthOptional
)

// The numbers of TLSAuthClientsUser.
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

// Limits are the settings about the forms of values.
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
