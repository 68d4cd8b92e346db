package bloomcmd

import (
	"errors"

	"sigrun/internal/base/num"
	"sigrun/internal/config"
)

// The settings of sketches. All but the first have the names that Redis 8 gives them.
var (
	settingMaxAllocation = config.Define(config.Row{
		Name: "sketch-max-allocation", Kind: config.Size(1<<10, 64<<30),
		Default: "2147483648", Flags: config.Hidden,
	})
	settingBFErrorRate = config.Define(config.Row{
		Name: "bf-error-rate", Alias: "bf.bloom-fp-rate", Kind: config.Checked(errorRate),
		Default: "0.01", Flags: config.Hidden,
	})
	settingBFInitialSize = config.Define(config.Row{
		Name: "bf-initial-size", Alias: "bf.bloom-capacity", Kind: config.Integer(1, 1<<30),
		Default: "100", Flags: config.Hidden,
	})
	settingBFExpansionFactor = config.Define(config.Row{
		Name: "bf-expansion-factor", Alias: "bf.bloom-expansion", Kind: config.Integer(0, 32768),
		Default: "2", Flags: config.Hidden,
	})
	settingCFInitialSize = config.Define(config.Row{
		Name: "cf-initial-size", Kind: config.Integer(4, 1<<30),
		Default: "1024", Flags: config.Hidden,
	})
	settingCFBucketSize = config.Define(config.Row{
		Name: "cf-bucket-size", Kind: config.Integer(1, 255),
		Default: "2", Flags: config.Hidden,
	})
	settingCFMaxIterations = config.Define(config.Row{
		Name: "cf-max-iterations", Kind: config.Integer(1, 65535),
		Default: "20", Flags: config.Hidden,
	})
	settingCFExpansionFactor = config.Define(config.Row{
		Name: "cf-expansion-factor", Kind: config.Integer(0, 32768),
		Default: "1", Flags: config.Hidden,
	})
	settingCFMaxExpansions = config.Define(config.Row{
		Name: "cf-max-expansions", Kind: config.Integer(1, 65536),
		Default: "32", Flags: config.Hidden,
	})
)

func errorRate(s string) error {
	if rate, ok := num.ParseFloat([]byte(s)); !ok || rate <= 0 || rate >= 1 {
		return errors.New("argument must be a number between 0 and 1 exclusive")
	}
	return nil
}
