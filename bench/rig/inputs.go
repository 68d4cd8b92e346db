package rig

import (
	"os"
	"os/exec"
	"path/filepath"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// NotRunError says what a cell needs and cannot have. Unlike a failure, it does not speak against either server.
type NotRunError string

// Error implements error.
func (e NotRunError) Error() string { return string(e) }

// NotRun ends the cell.
func NotRun(why string) { harness.Must(NotRunError(why)) }

// Inputs is the folder with the programs and the data that bench/inputs/install provides.
type Inputs string

// Folder returns that of one of them. Without it the cell ends.
func (in Inputs) Folder(name string) string {
	folder := filepath.Join(string(in), name)
	if _, err := os.Stat(filepath.Join(folder, "pins")); err != nil { // the mark of a whole installation
		NotRun("`bench/inputs/install` has not installed " + name)
	}
	return folder
}

// InputProgram returns the path of one of our programs that use these inputs.
func InputProgram(file string) string {
	return filepath.Join(Checked(testkit.FindRoot()), "bench", "inputs", file)
}

// NeedProgram returns the path of a program in the PATH. Without it the cell ends.
func NeedProgram(name string) string {
	path, err := exec.LookPath(name)
	if err != nil {
		NotRun(name + " is not in the PATH")
	}
	return path
}
