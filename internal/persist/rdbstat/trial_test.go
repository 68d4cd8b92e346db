package rdbstat

import (
	"bytes"
	"encoding/binary"
	"strings"
	"testing"

	"sigrun/internal/base/clock"
	"sigrun/internal/base/crc64"
	"sigrun/internal/storage/rdb"
	"sigrun/internal/testkit"
)

// fileOf returns a file with the encoded keys in database 0.
func fileOf(keys ...[]byte) *bytes.Reader {
	b := rdb.AppendSelectDB([]byte("VALKEY080"), 0)
	b = append(b, bytes.Join(keys, nil)...)
	b = append(b, rdb.OpEOF)
	return bytes.NewReader(binary.LittleEndian.AppendUint64(b, crc64.Checksum(b)))
}

func lasting(name string, typ byte, value ...string) []byte {
	return key(nil, name, rdb.None, typ, value...)
}

func loadOptions() rdb.LoadOptions {
	return rdb.LoadOptions{Databases: 2, Clock: clock.NewManual(now * 1000)}
}

func TestTryFindsDuplicateKeys(t *testing.T) {
	k := lasting("k", rdb.TypeString, "v")
	stats, err := Try(fileOf(k, rdb.AppendSelectDB(nil, 1), k), loadOptions())
	if err != nil || stats.Loaded != 2 {
		t.Errorf("Try with the same key in two databases = %+v, %v; want 2 keys loaded", stats, err)
	}
	if _, err := Try(fileOf(k, k), loadOptions()); err == nil || !strings.Contains(err.Error(), "duplicated key") {
		t.Errorf("Try with the same key twice = %v, want a duplicated key error", err)
	}
}

func TestSame(t *testing.T) {
	list, set := lasting("l", rdb.TypeList, "a", "b"), lasting("s", rdb.TypeSet, "a", "b")
	live, err := New(loadOptions().Clock, nil)
	testkit.NoError(t, err)
	defer live.Close()
	_, err = rdb.Load(fileOf(list, set), loadOptions(), live.loader)
	testkit.NoError(t, err)

	for _, c := range []struct {
		name string
		file *bytes.Reader
		want bool
	}{
		{"keys and members in another order", fileOf(lasting("s", rdb.TypeSet, "b", "a"), list), true},
		{"a list in another order", fileOf(lasting("l", rdb.TypeList, "b", "a"), set), false},
		{"another type", fileOf(lasting("l", rdb.TypeSet, "a", "b"), set), false},
		{"an expiry", fileOf(key(nil, "l", now+1, rdb.TypeList, "a", "b"), set), false},
		{"a key less", fileOf(list), false},
		{"a key more", fileOf(list, set, lasting("k", rdb.TypeString, "v")), false},
	} {
		if got, err := Same(c.file, loadOptions(), live.ks); err != nil || got != c.want {
			t.Errorf("%s: Same = %v, %v; want %v, nil", c.name, got, err, c.want)
		}
	}
}
