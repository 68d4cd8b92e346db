package rdbcheck

import (
	"strings"
	"testing"
)

func TestEachDatabaseIsReportedOnce(t *testing.T) {
	var report strings.Builder
	found := Check(strings.NewReader("REDIS0004\xfe\x00\xfe\x00\xfe\x01\xfe\x00\xff"), &report, Options{})
	if !found.OK || strings.Count(report.String(), "Selecting DB") != 2 {
		t.Errorf("want success and two 'Selecting DB' lines, got:\n%s", report.String())
	}
}
