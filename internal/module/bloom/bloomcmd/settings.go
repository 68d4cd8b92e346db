package config

import "sigrun/internal/base/num"

// sketchRows are the settings of sketches. All but the first have the names that Redis 8 gives them.
var sketchRows = []row{
	{id: SketchMaxAllocation, name: "sketch-max-allocation", kind: size(1<<10, 64<<30), def: "2147483648", flags: Hidden},
	{id: BFErrorRate, name: "bf-error-rate", alias: "bf.bloom-fp-rate", kind: checked(errorRate), def: "0.01", flags: Hidden},
	{id: BFInitialSize, name: "bf-initial-size", alias: "bf.bloom-capacity", kind: integer(1, 1<<30), def: "100", flags: Hidden},
	{id: BFExpansionFactor, name: "bf-expansion-factor", alias: "bf.bloom-expansion", kind: integer(0, 32768), def: "2", flags: Hidden},
	{id: CFInitialSize, name: "cf-initial-size", kind: integer(4, 1<<30), def: "1024", flags: Hidden},
	{id: CFBucketSize, name: "cf-bucket-size", kind: integer(1, 255), def: "2", flags: Hidden},
	{id: CFMaxIterations, name: "cf-max-iterations", kind: integer(1, 65535), def: "20", flags: Hidden},
	{id: CFExpansionFactor, name: "cf-expansion-factor", kind: integer(0, 32768), def: "1", flags: Hidden},
	{id: CFMaxExpansions, name: "cf-max-expansions", kind: integer(1, 65536), def: "32", flags: Hidden},
}

func errorRate(s string) error {
	if rate, ok := num.ParseFloat([]byte(s)); !ok || rate <= 0 || rate >= 1 {
		return reason("argument must be a number between 0 and 1 exclusive")
	}
	return nil
}
