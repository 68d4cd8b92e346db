// Package archive is the format of backups in a store, and decides which of them count and which may go.
//
// Each backup has a folder of its own, which no other run writes to. So runs need no lock.
//
//	20261230T014500Z-9f3a61c2/shard-1.rdb.zst   an RDB file in Zstandard, for each cluster shard or the one server
//	20261230T014500Z-9f3a61c2/manifest.json     written last and removed first; without it there is no backup
//
// "sigrun backup --follow" adds the replication stream of each shard, in segments (stream.go, segment.go). A backup
// whose position lies in a stream is a base, from which the later segments can be replayed (period.go).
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
	"sigrun/internal/tools/backup/store"
)

const (
	format       = 1
	manifestFile = "manifest.json"
	shardFile    = "shard-%d.rdb.zst"
	idTimeLayout = "20060102T150405Z"
	idDigits     = 8
)

// The reasons why a backup does not count. Other errors say nothing about the backup, such as a store that is down.
var (
	ErrUnfinished = errors.New("unfinished")
	ErrDamaged    = errors.New("damaged")
	ErrNewer      = errors.New("written by a later release")
	ErrDenied     = errors.New("not readable for this user")
)

// Manifest describes a backup.
type Manifest struct {
	Name string `json:"name"` // tells the sources in one store apart
	// Sequence orders the backups of one name, whatever the clock does. Runs that overlap may share a number.
	Sequence int64     `json:"sequence"`
	Time     time.Time `json:"time"`
	Shards   []Shard   `json:"shards"`
}

// Shard describes the snapshot of one server.
type Shard struct {
	Server    string   `json:"server"`           // its address
	Number    int      `json:"number,omitempty"` // in a cluster of groups; otherwise 0
	Slots     [][2]int `json:"slots,omitzero"`   // the first and last of each range; nil outside of a cluster
	Keys      int64    `json:"keys"`
	Databases int      `json:"databases"` // how many a server needs for them
	RDBSize   int64    `json:"rdb_size"`  // in bytes, before compression
	Size      int64    `json:"size"`      // of the file, in bytes
	SHA256    string   `json:"sha256"`    // of the file
	// Position is where the snapshot lies in the server's replication stream. It is zero if that is unknown.
	Position Position `json:"position,omitzero"`
}

// SlotSet returns the slots that the keys can be in.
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

// Number returns the number by which users know shard i. In a cluster of groups, that is the cluster's own.
func (m *Manifest) Number(i int) int { return cmp.Or(m.Shards[i].Number, i+1) }

func (s Shard) invalid() bool {
	outOfRange := func(r [2]int) bool { return r[0] < 0 || r[0] > r[1] || r[1] >= hashslot.Slots }
	return s.Databases < 1 || s.Position.DB < 0 || slices.ContainsFunc(s.Slots, outOfRange)
}

// Total returns the sums of Keys, RDBSize and Size, and the most Databases.
func (m *Manifest) Total() (total Shard) {
	for _, s := range m.Shards {
		total.Keys += s.Keys
		total.RDBSize += s.RDBSize
		total.Size += s.Size
		total.Databases = max(total.Databases, s.Databases)
	}
	return total
}

// envelope is the file of a manifest. It has a checksum too, because one wrong digit could misplace slots, or make an
// old backup the newest.
type envelope struct {
	Format int             `json:"format"`
	Backup json.RawMessage `json:"backup"`
	SHA256 string          `json:"sha256"` // of Backup without white space
}

func (e envelope) checksum() string {
	var compact bytes.Buffer
	_ = json.Compact(&compact, e.Backup) // it is valid or empty
	return fmt.Sprintf("%x", sha256.Sum256(compact.Bytes()))
}

func (m *Manifest) encode() (file []byte, err error) {
	e := envelope{Format: format}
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
	if e.Format > format {
		return Manifest{}, ErrNewer
	}
	if err != nil || e.Format != format || e.SHA256 != e.checksum() {
		return Manifest{}, fmt.Errorf("%w: %s does not match its checksum", ErrDamaged, manifestFile)
	}
	err = json.Unmarshal(e.Backup, &m)
	if err != nil || len(m.Shards) == 0 || slices.ContainsFunc(m.Shards, Shard.invalid) {
		return Manifest{}, fmt.Errorf("%w: %s is invalid", ErrDamaged, manifestFile)
	}
	return m, nil
}

func newID(now time.Time) string { return now.UTC().Format(idTimeLayout) + "-" + rng.Hex(idDigits) }

// idTime returns when a backup began, or zero if id is none.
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
	var number int
	_, _ = fmt.Sscanf(name, shardFile, &number) // the comparison decides
	return name == manifestFile || name == fmt.Sprintf(shardFile, number)
}
