package badinput

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"sigrun/internal/base/crc64"
	"sigrun/internal/command"
	"sigrun/internal/testkit"
)

// damaged returns copies of whole with one byte changed, in several ways at each place. In
// a long value it skips most places.
func (r *rig) damaged(whole string) (all []string) {
	for at := 0; at < len(whole); at += 1 + r.gen.below(1+len(whole)/400*32) {
		for _, b := range []byte{whole[at] + 1, whole[at] - 1, whole[at] ^ 0x80, byte(r.gen.below(256))} {
			all = append(all, whole[:at]+string([]byte{b})+whole[at+1:])
		}
	}
	return all
}

// callsByGroup returns valid calls of all commands.
func (r *rig) callsByGroup() map[command.Group][][]string {
	calls := map[command.Group][][]string{}
	for _, spec := range r.commands() {
		for _, c := range r.validCalls(spec) {
			calls[spec.Group] = append(calls[spec.Group], c.line())
		}
	}
	r.MustDo("RESET")
	return calls
}

// use runs some of calls, in random order. Any reply will do.
func (r *rig) use(calls [][]string) {
	batch := lines("DEBUG DIGEST-VALUE k; DUMP k; MEMORY USAGE k; COPY k twin REPLACE; SORT k ALPHA")
	for range 12 {
		batch = append(batch, calls[r.gen.below(len(calls))])
	}
	if replies := r.Pipeline(atOnce(batch...)...); replies[len(replies)-1].IsError() {
		r.t.Fatalf("the calls did not run: %s", replies)
	}
}

// The checksum of each payload is right, so only the loaders stand in the way.
func TestDamagedPayloadsAreRefusedOrUsable(t *testing.T) {
	testkit.Slow(t)
	r := start(t)
	calls := r.callsByGroup()
	for _, value := range []struct {
		group command.Group
		add   string // adds the element #
	}{
		{"string", "INCRBY k #"},
		{"string", "APPEND k text:#"},
		{"list", "RPUSH k # element:#"},
		{"set", "SADD k #"},
		{"set", "SADD k member:#"},
		{"hash", "HSET k # value:#"},
		{"hash", "HSETEX k PXAT 7000000000000 FIELDS 1 # value:#; HSET k lasting 1"},
		{"sorted-set", "ZADD k #.5 member:# # #"},
		{"stream", "XADD k #-1 field #; XGROUP CREATE k 1 0; XREADGROUP GROUP 1 # STREAMS k >"},
		{"array", "ARINSERT k # element:#; ARSET k #000 #.5"},
		{"pathhash", "PHMSET k # FIELDS 1 1 value:# 1 FIELDS 1 # #"},
	} {
		taken, refused := 0, 0
		for _, form := range []struct {
			elements, limit int
			compression     string
		}{{3, 128, "no"}, {3, 1, "no"}, {100, 512, "yes"}, {200, 64, "yes"}} {
			r.setEncodingLimits(form.limit)
			r.MustDo("CONFIG", "SET", "rdbcompression", form.compression)
			r.MustDo("DEL", sampleKey)
			for i := range form.elements {
				r.Pipeline(lines(strings.ReplaceAll(value.add, "#", strconv.Itoa(i)))...)
			}
			dump := r.MustDo("DUMP", sampleKey).Text
			bodies := r.damaged(dump[:len(dump)-8])
			for rdbType := range byte(32) {
				bodies = append(bodies, string([]byte{rdbType})+dump[1:len(dump)-8])
			}
			for _, body := range sampled(&r.gen, bodies, 12) {
				payload := binary.LittleEndian.AppendUint64([]byte(body), crc64.Checksum([]byte(body)))
				if r.Do("RESTORE", sampleKey, "0", string(payload), "REPLACE").IsError() {
					refused++
					continue
				}
				taken++
				r.use(calls[value.group])
			}
		}
		if taken == 0 || refused == 0 {
			t.Errorf("%s: %d payloads were accepted and %d refused, want some of each", value.add, taken, refused)
		}
	}
	r.wantNoLeak()
	r.wantPeakBelow(256 << 20)
}

// A HyperLogLog is a string, so a client can change any byte of it.
func TestDamagedHyperLogLogsAreRefusedOrUsable(t *testing.T) {
	r := start(t)
	calls := slices.Concat(r.callsByGroup()["hyperloglog"], lines("PFMERGE union k; PFCOUNT union k; PFADD k new"))
	for _, elements := range []int{1, 20, 1500, 5000} {
		add := []string{"PFADD", sampleKey}
		for i := range elements {
			add = append(add, fmt.Sprint(i))
		}
		r.MustDo("FLUSHALL")
		r.MustDo("CONFIG", "SET", "hll-sparse-max-bytes", "3000")
		r.MustDo(add...)
		whole := r.MustDo("GET", sampleKey).Text
		r.MustDo("CONFIG", "SET", "hll-sparse-max-bytes", "40") // all but the smallest turn dense when they grow
		values := sampled(&r.gen, r.damaged(whole), 24)
		for _, value := range append(values, whole[:len(whole)/2], whole[:len(whole)-1]) {
			r.MustDo("SET", sampleKey, value)
			r.use(calls)
		}
	}
	r.wantNoLeak()
}
