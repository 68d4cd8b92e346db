package index

import (
	"bytes"
	"testing"

	"sigrun/internal/testkit"
)

// The map of ids grows to fit any id, so a load must refuse a forged one before it gets there.
func TestLoadChecksAnIDBeforeTheMapGrows(t *testing.T) {
	const definition = "SCHEMA n NUMERIC"
	source := newFixture(t, definition)
	source.put(ample, "k", "n", "1") // the document gets the id 1
	var saved bytes.Buffer
	source.Unlock()
	_, err := source.Save(&saved)
	source.Lock()
	testkit.NoError(t, err)

	load := func(lastID byte) (mapGrew bool, err error) {
		content := bytes.Clone(saved.Bytes())
		content[0] = lastID // the content begins with the last id that was given out, as a varint
		f := newFixture(t, definition)
		f.Unlock()
		defer f.Lock()
		err = f.Load(bytes.NewReader(content), int64(len(content)), nil)
		return len(f.Docs.byID.top) > 0, err
	}
	if mapGrew, err := load(1); err != nil || !mapGrew {
		t.Errorf("valid id: error %v, map grew = %v, want nil and true", err, mapGrew)
	}
	if mapGrew, err := load(0); err == nil || mapGrew {
		t.Errorf("id beyond the last: error %v, map grew = %v, want an error and false", err, mapGrew)
	}
}
