package main

import (
	"os"
	"os/exec"
	"path/filepath"

	"sigrun/internal/testkit"
)

// notRunError says what a cell needs and cannot have. Unlike a failure, it does not speak against either server.
type notRunError string

func (e notRunError) Error() string { return string(e) }

// notRun ends the cell.
func notRun(why string) { must(notRunError(why)) }

// input returns the folder of a program or of data that bench/inputs/install provides. Without it the cell ends.
func (r *rig) input(name string) string {
	folder := filepath.Join(r.inputs, name)
	if _, err := os.Stat(filepath.Join(folder, "pins")); err != nil { // the mark of a whole installation
		notRun("`make bench-inputs` has not installed " + name)
	}
	return folder
}

// inputProgram returns the path of one of our programs that use these inputs.
func inputProgram(file string) string {
	return filepath.Join(checked(testkit.FindRoot()), "bench", "inputs", file)
}

// needProgram returns the path of a program in the PATH. Without it the cell ends.
func needProgram(name string) string {
	path, err := exec.LookPath(name)
	if err != nil {
		notRun(name + " is not in the PATH")
	}
	return path
}
