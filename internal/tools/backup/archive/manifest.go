// Package archive defines the format of backups in a store, and decides which are usable and which can be deleted.
//
// Each backup has a folder of its own, which no other run writes to. So runs need no lock.
//
//	20261230T014500Z-9f3a61c2/shard-1.rdb.zst   an RDB file in Zstandard, for each cluster shard or the one server
//	20261230T014500Z-9f3a61c2/manifest.json     written last and removed first; without it there is no backup
//
// "sigrun backup --follow" adds the replication stream of each shard, in segments (stream.go, segment.go). A backup
// whose position lies in a stream is a base, from which the later segments can be replayed (period.go). A backup has
// all slots, unless the archiver has taken it as the base of a single shard. Files may be encrypted (encryption.go).
// head.go and breaks.go show whether the store's history is whole.
//
// The package never touches a file with another name.
package archive

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"sigrun/internal/base/hashslot"
	"sigrun/internal/base/rng"
	"sigrun/internal/quorum/shards"
	"sigrun/internal/tools/backup/store"
	"sigrun/internal/tools/shared/replstream"
)

// manifestFormat is the version of the manifests that this release writes. Version 1 is a subset: such a backup is not
// encrypted, and has all slots.
const manifestFormat = 2

const (
	manifestFile = "manifest.json"
	shardFile    = "shard-%d.rdb.zst"
	idTimeLayout = "20060102T150405Z"
	idDigits     = 8
)

// The reasons why a backup is unusable. Other errors, such as an unreachable store, say nothing about the backup.
var (
	ErrUnfinished = errors.New("unfinished")
	ErrDamaged    = errors.New("damaged")
	ErrNewer      = errors.New("written by a later release")
	ErrDenied     = errors.New("not readable")
)

// Manifest describes a backup.
type Manifest struct {
	Name string `json:"name"` // tells the sources in one store apart
	// Sequence orders the backups of one name, whatever the clock does. Runs that overlap may share a number.
	Sequence int64     `json:"sequence"`
	Time     time.Time `json:"time"`
	// Source is the address that the user has given. Older releases did not note it.
	Source    string `json:"source,omitempty"`
	Encrypted bool   `json:"encrypted,omitempty"`
	// SegmentTime is the --segment-time of the archiver that has taken the backup, in milliseconds, and otherwise 0.
	SegmentTime int64 `json:"segment_time,omitempty"`
	// AcceptsLoss says that the user wants nothing back that the source has lost before this backup.
	AcceptsLoss bool `json:"accepts_loss,omitempty"`
	// Setup has the source's users and settings, if any, as JSON. It is encrypted like the shards.
	Setup  []byte  `json:"setup,omitempty"`
	Shards []Shard `json:"shards"`
}

// Shard describes the snapshot of one server.
type Shard struct {
	Server    string   `json:"server"`           // the server's address
	Number    int      `json:"number,omitempty"` // shard number in a cluster of quorum groups; otherwise 0
	Slots     [][2]int `json:"slots,omitzero"`   // the first and last of each range; nil outside of a cluster
	Keys      int64    `json:"keys"`
	Databases int      `json:"databases"` // highest database number used, plus 1
	RDBSize   int64    `json:"rdb_size"`  // in bytes, before compression
	Size      int64    `json:"size"`      // stored file size, in bytes
	SHA256    string   `json:"sha256"`    // checksum of the stored file
	// Position is where the snapshot lies in the server's replication stream. It is zero if that is unknown.
	Position replstream.Position `json:"position,omitzero"`
	// Time is when the data was last known to be current, in Unix milliseconds by the server's clock, or 0.
	Time int64 `json:"time,omitempty"`
	// Members has the addresses of the server's quorum group. They lead a restarted archiver to the shard.
	Members []string `json:"members,omitempty"`
	// Record is the shard's record in a cluster of groups, as the snapshot has it.
	Record string `json:"record,omitempty"`
	Origin Origin `json:"origin,omitzero"`
}

func (s Shard) hasSlotsOf(other Shard) bool { return *s.SlotSet() == *other.SlotSet() }

// SlotSet returns the slots whose keys are all in the snapshot. The base of a single shard may also have some keys of
// other slots, which were moving.
func (s Shard) SlotSet() *hashslot.SlotSet {
	set := new(hashslot.SlotSet)
	if s.Slots == nil {
		set.AddRange(0, hashslot.Slots-1)
	}
	for _, r := range s.Slots {
		set.AddRange(r[0], r[1])
	}
	return set
}

// SetSlots is the inverse of SlotSet, for a shard of a cluster.
func (s *Shard) SetSlots(set *hashslot.SlotSet) {
	s.Slots = [][2]int{}
	for first, last := range set.Ranges() {
		s.Slots = append(s.Slots, [2]int{first, last})
	}
}

// SetRecord notes the record in the shard's snapshot, and takes the slots from there. Nothing else is sure to be of the
// same instant as the keys.
func (s *Shard) SetRecord(encoded string) error {
	record, err := shards.DecodeRecord([]byte(encoded))
	if err != nil {
		return err
	}
	s.Record = encoded
	if served := record.Served(); s.Slots != nil || served.Len() < hashslot.Slots {
		s.SetSlots(served)
	}
	if s.Slots != nil || record.Shard > shards.Coordinator {
		s.Number = cmp.Or(s.Number, int(record.Shard))
	}
	return nil
}

// Number returns the number by which users know shard i. In a cluster of groups, that is the cluster's own.
func (m *Manifest) Number(i int) int { return cmp.Or(m.Shards[i].Number, i+1) }

// Slots returns the slots that the backup covers.
func (m *Manifest) Slots() *hashslot.SlotSet {
	all := new(hashslot.SlotSet)
	for _, s := range m.Shards {
		all = all.Union(s.SlotSet())
	}
	return all
}

// IsPartial reports whether the backup is the base of one shard among several. It is false if the manifest is missing.
func (m *Manifest) IsPartial() bool { return len(m.Shards) == 1 && m.Slots().Len() < hashslot.Slots }

// CheckCoverage fails unless the shards have each slot exactly once.
func (m *Manifest) CheckCoverage() error {
	missing := hashslot.All()
	for _, s := range m.Shards {
		if twice := s.SlotSet().Without(missing); !twice.Empty() {
			return fmt.Errorf("two shards have the slots %.200s", twice.Text())
		}
		missing = missing.Without(s.SlotSet())
	}
	if !missing.Empty() {
		return fmt.Errorf("no shard has the slots %.200s", missing.Text())
	}
	return nil
}

func (s Shard) invalid() bool {
	outOfRange := func(r [2]int) bool { return r[0] < 0 || r[0] > r[1] || r[1] >= hashslot.Slots }
	return s.Databases < 1 || s.Position.DB < 0 || slices.ContainsFunc(s.Slots, outOfRange)
}

// Total returns the sums of Keys and Size.
func (m *Manifest) Total() (total Shard) {
	for _, s := range m.Shards {
		total.Keys += s.Keys
		total.Size += s.Size
	}
	return total
}

// envelope is the file of a manifest. It has a checksum too, because one wrong digit could misplace slots, or make an
// old backup the newest.
type envelope struct {
	Format int             `json:"format"`
	Backup json.RawMessage `json:"backup"`
	SHA256 string          `json:"sha256"` // checksum of Backup without white space
}

func (e envelope) checksum() string {
	var compact bytes.Buffer
	_ = json.Compact(&compact, e.Backup) // Backup is valid JSON or empty
	return fmt.Sprintf("%x", sha256.Sum256(compact.Bytes()))
}

func (m *Manifest) encode() (file []byte, err error) {
	e := envelope{Format: manifestFormat}
	if e.Backup, err = json.Marshal(m); err != nil {
		return nil, err
	}
	e.SHA256 = e.checksum()
	file, err = json.MarshalIndent(e, "", "  ")
	return append(file, '\n'), err
}

func decodeManifest(file []byte) (m Manifest, err error) {
	var e envelope
	err = json.Unmarshal(file, &e)
	if e.Format > manifestFormat {
		return Manifest{}, ErrNewer
	}
	if err != nil || e.Format < 1 || e.SHA256 != e.checksum() {
		return Manifest{}, fmt.Errorf("%w: %s does not match its checksum", ErrDamaged, manifestFile)
	}
	err = json.Unmarshal(e.Backup, &m)
	if err != nil || len(m.Shards) == 0 || slices.ContainsFunc(m.Shards, Shard.invalid) {
		return Manifest{}, fmt.Errorf("%w: %s is invalid", ErrDamaged, manifestFile)
	}
	return m, nil
}

func newID(now time.Time) string { return now.UTC().Format(idTimeLayout) + "-" + rng.Hex(idDigits) }

// idTime returns the start time encoded in a backup ID, or the zero time if id is malformed.
func idTime(id string) time.Time {
	stamp, digits, _ := strings.Cut(id, "-")
	began, err := time.Parse(idTimeLayout, stamp)
	if err != nil || len(digits) != idDigits || strings.Trim(digits, "0123456789abcdef") != "" {
		return time.Time{}
	}
	return began
}

// IsID reports whether the name of a folder is that of a backup.
func IsID(folder string) bool { return !idTime(folder).IsZero() }

// isOurs reports whether a backup writes a file of this base name.
func isOurs(name string) bool {
	name = strings.TrimSuffix(name, store.Unfinished)
	name = strings.TrimSuffix(name, encryptedSuffix)
	var number int
	_, _ = fmt.Sscanf(name, shardFile, &number) // on a parse error, the comparison below fails
	return name == manifestFile || name == fmt.Sprintf(shardFile, number)
}
