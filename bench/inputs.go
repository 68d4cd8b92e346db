package main

import (
	"os"
	"os/exec"
	"path/filepath"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// notRunError says what a cell needs and cannot have. Unlike a failure, it does not speak against either server.
type notRunError string

func (e notRunError) Error() string { return string(e) }

// notRun ends the cell.
func notRun(why string) { harness.Must(notRunError(why)) }

// inputs is the folder with the programs and the data that bench/inputs/install provides.
type inputs string

// folder returns that of one of them. Without it the cell ends.
func (in inputs) folder(name string) string {
	folder := filepath.Join(string(in), name)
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
