package schema

import (
	"math"
	"slices"
	"strings"

	"sigrun/internal/command"
	"sigrun/internal/ds/vec"
	"sigrun/internal/module/search/args"
)

// The defaults of an HNSW field, as in Redis Search.
const (
	defaultM              = 16
	defaultEFConstruction = 200
	defaultEFRuntime      = 10
	defaultEpsilon        = 0.01
)

// mandatoryVectorOptions have no default.
var mandatoryVectorOptions = []string{"TYPE", "DIM", "DISTANCE_METRIC"}

// parse reads "algorithm count (name value)...", where count is the number of names and values.
func (v *VectorOptions) parse(a *command.Args) {
	vamana := v.parseAlgorithm(a)
	count := v.parseCount(a)

	var given []string
	for 2*len(given) < count && a.More() {
		given = append(given, strings.ToUpper(string(a.Peek())))
		known := v.parseOption(a) || vamana && v.parseVamanaOption(a)
		if !known {
			args.Bad(a, "algorithm "+v.Algorithm(), string(a.Peek()))
		}
	}
	if 2*len(given) < count {
		a.Failf("Expected %d parameters but got %d", count, 2*len(given))
	}

	for _, name := range mandatoryVectorOptions {
		if !slices.Contains(given, name) {
			a.Failf("Missing mandatory parameter: cannot create %s index without specifying %s argument",
				v.Algorithm(), name)
		}
	}
}

// parseAlgorithm reports whether the algorithm is SVS-VAMANA, for which Sigrun builds an HNSW graph too.
func (v *VectorOptions) parseAlgorithm(a *command.Args) (vamana bool) {
	const what = "vector similarity algorithm"
	vamana = a.Flag("SVS-VAMANA")
	switch {
	case vamana || a.Flag("HNSW"):
		*v = VectorOptions{
			Graph:          true,
			M:              defaultM,
			EFConstruction: defaultEFConstruction,
			EFRuntime:      defaultEFRuntime,
			Epsilon:        defaultEpsilon,
		}
	case !a.Flag("FLAT"):
		args.Value(a, what)
		args.Bad(a, what, args.Unlisted)
	}
	return vamana
}

func (v *VectorOptions) parseCount(a *command.Args) int {
	count := int(args.Int(a, "vector similarity number of parameters", 0, math.MaxInt64))
	if count%2 == 0 {
		return count
	}

	// Redis Search words this error differently for the two algorithms.
	hint := "as algorithm parameters (should be submitted as named arguments)"
	if v.Graph {
		hint = "(as algorithm parameters should be submitted as named arguments)"
	}
	a.Failf("Bad number of arguments for vector similarity index: got %d but expected even number %s", count, hint)
	return count
}

// parseOption takes the next option of FLAT or HNSW, if there is one.
func (v *VectorOptions) parseOption(a *command.Args) bool {
	what := "vector similarity " + v.Algorithm() + " index "
	positive := func(name string) int { return int(args.Int(a, what+name, 1, math.MaxInt32)) }
	var ok bool
	switch {
	case a.Flag("TYPE"):
		if v.Type, ok = vec.ParseType(string(args.Value(a, what+"type"))); !ok {
			args.Bad(a, what+"type", args.Unlisted)
		}
	case a.Flag("DISTANCE_METRIC"):
		if v.Metric, ok = vec.ParseMetric(string(args.Value(a, what+"metric"))); !ok {
			args.Bad(a, what+"metric", args.Unlisted)
		}
	case a.Flag("DIM"):
		v.Dim = int(args.Int(a, what+"dim", 1, vec.MaxDim))
	case a.Flag("INITIAL_CAP"): // checked, but without effect
		args.Int(a, what+"initial cap", 0, math.MaxInt64)
	case !v.Graph && a.Flag("BLOCK_SIZE"): // checked, but without effect
		positive("blocksize")
	case v.Graph && a.Flag("M"):
		v.M = positive("m")
	case v.Graph && a.Flag("EF_CONSTRUCTION"):
		v.EFConstruction = positive("efConstruction")
	case v.Graph && a.Flag("EF_RUNTIME"):
		v.EFRuntime = positive("efRuntime")
	case v.Graph && a.Flag("EPSILON"):
		v.Epsilon = args.Float(a, what+"epsilon")
		if v.Epsilon < 0 {
			args.Bad(a, what+"epsilon", args.OutOfBounds)
		}
	default:
		return false
	}
	return true
}

// parseVamanaOption takes the next option of SVS-VAMANA, if there is one, and translates it to HNSW.
func (v *VectorOptions) parseVamanaOption(a *command.Args) bool {
	what := "vector similarity SVS-VAMANA index " + string(a.Peek())
	positive := func() int { return int(args.Int(a, what, 1, math.MaxInt32)) }
	switch {
	case a.Flag("GRAPH_MAX_DEGREE"):
		v.M = linksForDegree(positive())
	case a.Flag("CONSTRUCTION_WINDOW_SIZE"):
		v.EFConstruction = positive()
	case a.Flag("SEARCH_WINDOW_SIZE"):
		v.EFRuntime = positive()
	case a.Flag("COMPRESSION"), a.Flag("TRAINING_THRESHOLD"), a.Flag("REDUCE"): // without effect
		args.Value(a, what)
	default:
		return false
	}
	return true
}

// linksForDegree returns the M of an HNSW graph whose lowest level allows that many links, which is 2M.
func linksForDegree(degree int) int { return (degree + 1) / 2 }
