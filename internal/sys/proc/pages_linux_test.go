package proc

import "testing"

// TestOnlyFilePagesAreReleased: releasing any other mapping would zero its content.
func TestOnlyFilePagesAreReleased(t *testing.T) {
	for rest, want := range map[string]uintptr{
		"r-xp 0 fe:00 7 /bin/sigrun": 0x1000, "r--p 0 fe:00 7 /bin/sigrun": 0x1000,
		"rw-p 0 fe:00 7 /bin/sigrun": 0, "r--p 0 00:00 0": 0, "r-xp 0 00:00 0 [vdso]": 0,
	} {
		if from, to := readOnlyFile("0040a000-0040b000 " + rest); to-from != want {
			t.Errorf("%s: %x-%x", rest, from, to)
		}
	}
}
