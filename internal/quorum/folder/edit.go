package folder

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"

	pb "go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"sigrun/internal/acl"
	"sigrun/internal/quorum"
	"sigrun/internal/quorum/recovery"
	"sigrun/internal/quorum/wal"
)

// An edit rewrites the snapshot's metadata and every entry, as if the group had always had the new addresses, or had
// never shared a setting. Indexes, terms and votes stay. So members with the same edits have logs that fit together,
// however far each of them had come.
//
// Members with different edits must not exchange entries. So an edit also changes the suffix of the group's name, which
// is the sum of the hashes of all edits so far. To Raft this looks like a network partition, which heals once the sums
// are equal. The order of the edits does not matter, and a move back cancels a move.
type edit struct {
	moves    map[quorum.Addr]quorum.Addr // old address to new address; a permutation
	settings []string
	users    []string // hex-encoded names, as in quorum.Shared.Users
	hash     uint64
}

func hashOf(parts ...string) uint64 {
	sum := sha256.Sum256(fmt.Appendf(nil, "%q", parts))
	return binary.BigEndian.Uint64(sum[:])
}

// ErrDone is returned for an edit that has already been applied to the folder.
var ErrDone = errors.New("this change has already been applied")

// Move gives members other addresses, and closes the folder. The keys of moves are their present addresses.
func (f *Folder) Move(moves map[quorum.Addr]quorum.Addr) error {
	if err := f.checkEditable(); err != nil {
		return err
	}
	ed := edit{moves: map[quorum.Addr]quorum.Addr{}}
	var before, after []string
	for place, m := range f.Meta.Members {
		to, moved := moves[m.Addr]
		if moved {
			ed.moves[m.Addr] = to
			ed.hash += hashOf(strconv.Itoa(place), to.String()) - hashOf(strconv.Itoa(place), m.Addr.String())
		} else {
			to = m.Addr
		}
		before, after = append(before, m.Addr.String()), append(after, to.String())
	}
	for from, to := range moves {
		_, isMember := ed.moves[from]
		if !isMember && !slices.Contains(before, to.String()) {
			return fmt.Errorf("%s is not among the members, which are %v", from, before)
		}
	}
	if slices.Equal(before, after) {
		return ErrDone
	}
	if _, err := quorum.ParseMembers(after); err != nil {
		return fmt.Errorf("the members would be %v: %w", after, err)
	}
	ed.closeCycles()
	return f.rewrite(ed)
}

// closeCycles makes the moves a permutation. The log may name a former member at one of the new addresses, and the
// entry that removes it must not come to remove the member that has moved there.
func (ed *edit) closeCycles() {
	given := maps.Clone(ed.moves)
	targets := slices.Collect(maps.Values(given))
	for first, last := range given {
		if slices.Contains(targets, first) {
			continue
		}
		for next, ok := given[last]; ok; next, ok = given[last] {
			last = next
		}
		ed.moves[last] = first
	}
}

// ErrNotShared is wrapped in the error of Reset for a name that the folder does not have.
var ErrNotShared = errors.New("is not shared according to this member's files")

// Reset removes shared settings and users from the group, and closes the folder. settings must hold canonical names, in
// lower case. With force, Reset accepts names that the folder does not have, for a member that missed their entries.
func (f *Folder) Reset(settings, users []string, force bool) error {
	if err := f.checkEditable(); err != nil {
		return err
	}
	var ed edit
	for _, name := range slices.Compact(slices.Sorted(slices.Values(settings))) {
		if !force && !slices.Contains(f.SharedSettings(), name) {
			return fmt.Errorf("the setting %s %w", name, ErrNotShared)
		}
		ed.settings = append(ed.settings, name)
		ed.hash += hashOf("setting", name)
	}
	for _, name := range slices.Compact(slices.Sorted(slices.Values(users))) {
		if !force && !slices.Contains(f.SharedUsers(), name) {
			return fmt.Errorf("the user %q %w", name, ErrNotShared)
		}
		ed.users = append(ed.users, hex.EncodeToString([]byte(name)))
		ed.hash += hashOf("user", name)
	}
	if slices.Contains(users, acl.DefaultName) { // earlier builds have also shared this user's password as a setting
		ed.settings = append(ed.settings, "requirepass")
	}
	return f.rewrite(ed)
}

// SharedSettings returns the names of the settings that override the members' files, in order.
func (f *Folder) SharedSettings() []string {
	if f.Meta.Shared == nil {
		return nil
	}
	return slices.Sorted(maps.Keys(f.Meta.Shared.Settings))
}

// SharedUsers returns the sorted names of the users that override the members' files, including deleted users.
func (f *Folder) SharedUsers() (names []string) {
	if f.Meta.Shared == nil {
		return nil
	}
	for _, key := range slices.Sorted(maps.Keys(f.Meta.Shared.Users)) {
		name, _ := hex.DecodeString(key) // members write only valid hex
		names = append(names, string(name))
	}
	return names
}

func (f *Folder) checkEditable() error {
	switch {
	case f.Damage != nil:
		return fmt.Errorf("a damaged directory cannot be changed: %w", f.Damage)
	case !f.HasData():
		return errors.New("this member had only begun to join, so there is nothing to change. Move its quorum " +
			"directory out of dir, and keep the directory if it contains files that were set aside")
	}
	return nil
}

func (f *Folder) rewrite(ed edit) error {
	group := f.Identity().Group
	origin := recovery.Origin(group)
	sum, err := strconv.ParseUint(group[len(origin):], 16, 64)
	if err != nil {
		return fmt.Errorf("the group's name: %w", err)
	}
	meta, err := ed.apply(f.Snapshot().Meta)
	if err != nil {
		return err
	}
	r, err := quorum.NewReader(f.Snapshot())
	if err != nil {
		return err
	}
	return f.Rewrite(wal.Edit{
		Group: fmt.Sprintf("%s%016x", origin, sum+ed.hash), Meta: meta,
		Entry: func(e *pb.Entry) (*pb.Entry, error) {
			before := r.Metadata()
			if _, err := r.Next(e); err != nil || r.Metadata() == before {
				return e, err
			}
			return ed.applyToChange(e)
		},
	})
}

// applyToChange returns the edited copy of an entry that changes the metadata.
// Its format is in entry.go of package quorum.
func (ed *edit) applyToChange(e *pb.Entry) (*pb.Entry, error) {
	edited := proto.CloneOf(e)
	if e.GetType() != pb.EntryConfChange {
		const kindSize = 1
		text, err := ed.apply(e.Data[kindSize:])
		edited.Data = append(edited.Data[:kindSize], text...)
		return edited, err
	}
	var change pb.ConfChange
	err := proto.Unmarshal(e.Data, &change)
	if err == nil {
		change.Context, err = ed.apply(change.Context)
	}
	if err == nil {
		edited.Data, err = proto.Marshal(&change)
	}
	return edited, err
}

// editable has the fields with addresses, settings and users, both of the metadata and of a change.
type editable struct {
	Members []quorum.Member `json:",omitempty"`
	Put     *quorum.Member  `json:",omitempty"`
	Remove  *quorum.Addr    `json:",omitempty"`
	Shared  *quorum.Shared  `json:",omitempty"`
}

// apply edits the JSON of the metadata or of a change. All other fields stay as they are.
func (ed *edit) apply(text []byte) ([]byte, error) {
	var part editable
	var all map[string]json.RawMessage
	if err := errors.Join(json.Unmarshal(text, &part), json.Unmarshal(text, &all)); err != nil {
		return nil, err
	}
	for i := range part.Members {
		ed.move(&part.Members[i].Addr)
	}
	if part.Put != nil {
		ed.move(&part.Put.Addr)
	}
	if part.Remove != nil {
		ed.move(part.Remove)
	}
	if part.Shared != nil {
		maps.DeleteFunc(part.Shared.Settings, func(name string, _ []byte) bool {
			return slices.Contains(ed.settings, name)
		})
		maps.DeleteFunc(part.Shared.Users, func(key string, _ []byte) bool { return slices.Contains(ed.users, key) })
	}
	edited, err := json.Marshal(part)
	if err == nil {
		err = json.Unmarshal(edited, &all)
	}
	if err != nil {
		return nil, err
	}
	return json.Marshal(all)
}

func (ed *edit) move(addr *quorum.Addr) {
	if to, moved := ed.moves[*addr]; moved {
		*addr = to
	}
}
