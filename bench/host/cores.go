package host

import (
	"fmt"
	"strconv"
	"strings"
)

// ParseCores reads a list such as "0,2".
func ParseCores(text string) ([]int, error) {
	var cores []int
	for word := range strings.SplitSeq(text, ",") {
		core, err := strconv.Atoi(word)
		if err != nil || core < 0 {
			return nil, fmt.Errorf("%q is not a list of cores", text)
		}
		cores = append(cores, core)
	}
	return cores, nil
}

// FormatCores is the reverse of ParseCores.
func FormatCores(cores []int) string {
	var words []string
	for _, core := range cores {
		words = append(words, strconv.Itoa(core))
	}
	return strings.Join(words, ",")
}
