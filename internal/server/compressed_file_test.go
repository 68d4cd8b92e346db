package server_test

import (
	"os"
	"path/filepath"
	"testing"

	"sigrun/internal/testkit"
)

func TestStartsFromACompressedFile(t *testing.T) {
	t.Parallel()
	file, err := os.ReadFile("../storage/rdb/testdata/linked-blocks.lz4.rdb")
	testkit.NoError(t, err)
	for name, appendOnly := range map[string]string{"dump.rdb": "no", "appendonly.aof": "yes"} {
		dir := t.TempDir()
		testkit.NoError(t, os.WriteFile(filepath.Join(dir, name), file, 0o600))
		s := testkit.StartSigrun(t, "--dir", dir, "--appendonly", appendOnly, "--save", "3600 1")
		s.Do("APPEND", "long", "!")
		s.Stop()
		s.Restart()
		if got := s.Do("STRLEN", "long").Int(); got != 180_001 {
			t.Errorf("from %s: STRLEN = %d, want 180001", name, got)
		}
	}
}
