package migrate

import (
	"context"

	"sigrun/internal/tools/migrate/shadow"
)

// Shadow finds both sides, and calls shadow.Run. It takes the servers, the selection and the timeout from o, and all
// other options from sampling.
func Shadow(ctx context.Context, o Options, sampling shadow.Options) (*shadow.Report, error) {
	j := newJob(o)
	if err := j.find(ctx); err != nil {
		return nil, err
	}
	if err := j.checkDistinct(); err != nil {
		return nil, err
	}
	sampling.Old, sampling.New = j.source.found.Primaries, j.target.found.Primaries
	sampling.NewIsCluster, sampling.Selection = j.target.found.IsCluster(), j.options.Selection
	return shadow.Run(ctx, sampling)
}
