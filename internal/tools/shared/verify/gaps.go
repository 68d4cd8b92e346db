package verify

import (
	"fmt"

	"sigrun/internal/net/client"
	"sigrun/internal/tools/shared/dataset"
)

// Gaps describes what cannot be copied or compared. Each key is the name that the user passes to --accept, and each
// value is a sentence for the user.
type Gaps map[string]string

// LeftOut ends the text of a gap.
const LeftOut = "That is neither copied by SCAN nor compared."

// FunctionsGap is the name of the gap for all function libraries.
const FunctionsGap = "functions"

// AddFunctions notes that a server has refused a command about function libraries.
func (g Gaps) AddFunctions(refusal error) {
	g[FunctionsGap] = fmt.Sprintf("Function libraries are neither copied by SCAN nor compared (%v).", refusal)
}

// AddUnknownType notes keys of a type that is not Comparable.
func (g Gaps) AddUnknownType(kind string) {
	g["type:"+kind] = "The source has keys of the unknown type " + kind + ". " + LeftOut
}

// AddDetails notes that values of a type are equal except for their details.
func (g Gaps) AddDetails(kind string) {
	switch kind {
	case "stream":
		g["stream-producers"] = "The target does not keep the producers of streams (XADD with IDMP) as the source does."
	case dataset.SeriesType:
		g["open-buckets"] = "Compaction rules have different values in their open buckets on the target."
	default:
		g["type:"+kind] = "Values of the type " + kind + " match only in their summary statistics."
	}
}

// HasProducers reports whether XINFO STREAM shows that XADD was used with IDMP (Redis 8.6).
func HasProducers(info client.Reply) bool {
	return info.Field("iids-added").Int() > 0 || info.Field("pids-tracked").Int() > 0
}
