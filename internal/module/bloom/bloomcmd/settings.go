package bloomcmd

import (
	"errors"

	"sigrun/internal/config"
	"sigrun/internal/module/bloom/sketch"
)

// The settings. All but the first have the names that Redis 8 gives them, and some have valkey-bloom's as an alias.
var (
	settingMaxAllocation = define("sketch-max-allocation", "", config.Size(1<<10, sketch.MaxQuota), "2147483648")

	settingBFErrorRate       = define("bf-error-rate", "bf.bloom-fp-rate", config.Checked(checkRate), "0.01")
	settingBFInitialSize     = define("bf-initial-size", "bf.bloom-capacity", config.Integer(1, 1<<30), "100")
	settingBFExpansionFactor = define("bf-expansion-factor", "bf.bloom-expansion", config.Integer(0, 32768), "2")

	settingCFInitialSize     = define("cf-initial-size", "", config.Integer(4, 1<<30), "1024")
	settingCFBucketSize      = define("cf-bucket-size", "", config.Integer(1, maxBucketSize), "2")
	settingCFMaxIterations   = define("cf-max-iterations", "", config.Integer(1, maxIterations), "20")
	settingCFExpansionFactor = define("cf-expansion-factor", "", config.Integer(0, maxCuckooExpansion), "1")
	settingCFMaxExpansions   = define("cf-max-expansions", "", config.Integer(1, 65536), "32")
)

// define adds a setting that CONFIG GET shows only under its full name.
func define(name, alias string, kind config.Kind, initial string) config.ID {
	return config.Define(config.Row{Name: name, Alias: alias, Kind: kind, Default: initial, Flags: config.Hidden})
}

func checkRate(s string) error {
	if _, ok := parseRate([]byte(s)); !ok {
		return errors.New("argument must be a number between 0 and 1 exclusive")
	}
	return nil
}
