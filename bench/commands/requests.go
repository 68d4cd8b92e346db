package commands

import (
	"encoding/binary"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"sigrun/bench/rig"
	"sigrun/bench/traffic"
	"sigrun/internal/base/rng"
	"sigrun/internal/testkit"
)

const vectorDimensions = 32

var (
	repeatedText = regexp.MustCompile(`<<.*?>>`)
	changingMark = regexp.MustCompile(`\{(r|j|seq|x|vector|dump)\}`)
)

// template is commands whose words still have the marks that change with each repetition.
type template [][]string

// sized fills in the marks that depend only on the number of elements.
func (d DataSet) sized(text string) string {
	text = repeatedText.ReplaceAllStringFunc(text, func(marked string) string {
		each, separator, found := strings.Cut(marked[2:len(marked)-2], "|")
		if !found {
			separator = " "
		}
		return strings.Join(d.forEachElement(each), separator)
	})
	n := d.elements
	return strings.NewReplacer(
		"{n}", strconv.Itoa(n), "{half}", strconv.Itoa((n+1)/2), "{last}", strconv.Itoa(n-1)).Replace(text)
}

func (d DataSet) forEachElement(text string) (texts []string) {
	for i := range d.elements {
		texts = append(texts, strings.ReplaceAll(
			strings.ReplaceAll(text, "{i}", strconv.Itoa(i)), "{even}", strconv.Itoa(2*i)))
	}
	return texts
}

func parseCommands(lines []string) (t template) {
	for _, line := range lines {
		t = append(t, rig.Checked(testkit.SplitArgs(line)))
	}
	return t
}

// building returns the commands that build the data set.
func (d DataSet) building() (t template) {
	for _, line := range d.setUp {
		lines := []string{d.sized(line[1:])}
		if line[0] == '*' {
			lines = d.forEachElement(lines[0])
		}
		t = append(t, parseCommands(lines)...)
	}
	return t
}

// workload is a line of a data set, parsed for one size.
type workload struct{ preparing, measured template }

func (d DataSet) parse(line string) (w workload) {
	parts := strings.Split(d.sized(line), " => ")
	if len(parts) > 1 {
		w.preparing = parseCommands(parts[:1])
	}
	w.measured = parseCommands(strings.Split(parts[len(parts)-1], " ; "))
	return w
}

// generator turns templates into requests. Generators of one data set that get the same calls give the same requests,
// except for the dump.
type generator struct {
	elements int
	chance   *rng.Source
	sequence int
	dump     string
}

func newGenerator(d DataSet) generator {
	return generator{elements: d.elements, chance: rng.New(traffic.Seed)}
}

// requests returns the commands of t, repeated.
func (g *generator) requests(t template, repetitions int) (requests [][]string) {
	for j := range repetitions {
		g.sequence++
		index := int(g.chance.Uint64n(uint64(g.elements)))
		fill := func(mark string) string { return g.textOf(mark, index, j) }
		for _, command := range t {
			words := slices.Clone(command)
			for at, word := range words {
				if strings.Contains(word, "{") {
					words[at] = changingMark.ReplaceAllStringFunc(word, fill)
				}
			}
			requests = append(requests, words)
		}
	}
	return requests
}

func (g *generator) textOf(mark string, index, repetition int) string {
	switch mark {
	case "{r}":
		return strconv.Itoa(index)
	case "{j}":
		return strconv.Itoa(repetition)
	case "{seq}":
		return strconv.Itoa(g.sequence)
	case "{x}":
		return strconv.FormatFloat(g.fraction(), 'f', -1, 64)
	case "{vector}":
		var vector []byte
		for range vectorDimensions {
			vector = binary.LittleEndian.AppendUint32(vector, math.Float32bits(float32(g.fraction())))
		}
		return string(vector)
	}
	return g.dump
}

// fraction has up to six decimals, as the numbers of applications do.
func (g *generator) fraction() float64 { return float64(g.chance.Uint64n(1e6)) / 1e6 }
