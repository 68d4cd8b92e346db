package main

import (
	"strings"
	"testing"
)

func TestReportOfRealRuns(t *testing.T) {
	for _, c := range []struct {
		args  string
		want  []string // each must appear exactly once
		fails bool
	}{
		{"outcomes -run Pass|Skip", []string{
			"ok  ", " 1 passed with a stand-in\n", " 2 skipped: left out\n", "\n1 passed, 0 failed, 2 skipped\n",
		}, false},
		{"outcomes -run Pass|Fail", []string{"a wrong reply", "outcomes TestFail\n", "1 passed, 1 failed"}, true},
		{"outcomes -run Pass|Fail -v", []string{"chatter", "a wrong reply"}, true},
		{"outcomes -run Pass|Exit", []string{"last words", "1 passed, 1 failed"}, true},
		{"outcomes -run Mistyped", []string{"Packages tested: 0", "0 passed, 0 failed"}, true},
		{"broken", []string{"undefined: missing", "0 passed, 1 failed"}, true},
	} {
		t.Run(c.args, func(t *testing.T) {
			var out strings.Builder
			err := run(strings.Fields("go test -json -count=1 -vet=off ./testdata/"+c.args), &out)
			t.Log(&out)
			if (err != nil) != c.fails {
				t.Errorf("got the error %v, want a failure: %v", err, c.fails)
			}
			for _, want := range c.want {
				if n := strings.Count(out.String(), want); n != 1 {
					t.Errorf("%q appears %d times", want, n)
				}
			}
			if strings.Contains(out.String(), "chatter") && !strings.HasSuffix(c.args, "-v") {
				t.Error("the log of a test that has not failed is printed")
			}
		})
	}
}
