package retrieval

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"testing"

	"sigrun/internal/testkit"
	"sigrun/test/harness"
)

// Python says where the program is that makes the corpus and runs the libraries, and what it needs.
type Python struct {
	Binary   string
	Program  string // libraries.py, which describes what it is told and what it answers
	Packages string // a folder
	WordNet  string // a folder
}

// Start makes a corpus with so many documents and queries, and returns it with the library that has indexed it. Only
// about half of the definitions have enough words for a text query. The library's process ends with t.
func (p Python) Start(t testing.TB, index Index, documents, queries int) (*Corpus, *Engine) {
	cmd := exec.Command(p.Binary, p.Program, string(index), p.WordNet, strconv.Itoa(documents), strconv.Itoa(queries))
	cmd.Env = append(os.Environ(), "PYTHONPATH="+p.Packages)
	library := startProcess(t, cmd)

	corpus := new(Corpus)
	library.receive(corpus)
	var built answer
	library.receive(&built)
	return corpus, &Engine{corpus: corpus, indexing: map[Figure]float64{Add: built.Micros}, ask: library.ask}
}

// process is a program that reads and writes lines of JSON.
type process struct {
	cmd    *exec.Cmd
	in     *json.Encoder
	out    *json.Decoder
	stderr strings.Builder // may be read once the process has ended
}

func startProcess(t testing.TB, cmd *exec.Cmd) *process {
	in, err := cmd.StdinPipe()
	harness.Must(err)
	out, err := cmd.StdoutPipe()
	harness.Must(err)

	p := &process{cmd: cmd, in: json.NewEncoder(in), out: json.NewDecoder(out)}
	cmd.Stderr = &p.stderr
	testkit.DieWithUs(cmd)
	harness.Must(cmd.Start())
	t.Cleanup(p.stop)
	return p
}

func (p *process) stop() {
	_ = p.cmd.Process.Kill() // it may have ended
	_ = p.cmd.Wait()
}

func (p *process) ask(r request) (a answer) {
	p.must(p.in.Encode(r))
	p.receive(&a)
	return a
}

func (p *process) receive(message any) { p.must(p.out.Decode(message)) }

// must adds to an error what the process has said about it.
func (p *process) must(err error) {
	if err != nil {
		p.stop()
		harness.Must(fmt.Errorf("%s: %w\n%s", p.cmd, err, p.stderr.String()))
	}
}
