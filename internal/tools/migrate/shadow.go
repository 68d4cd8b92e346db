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
	sampling.Old, sampling.New = j.source.shadowNodes(), j.target.shadowNodes()
	sampling.NewIsCluster = j.target.found.IsCluster()
	sampling.Selects, sampling.NewDB = o.Selection.Has, o.Selection.TargetOf
	sampling.Timeout = o.Timeout
	return shadow.Run(ctx, sampling)
}

func (s *side) shadowNodes() (nodes []shadow.Node) {
	for _, p := range s.primaries {
		nodes = append(nodes, shadow.Node{Endpoint: p.Endpoint, Slots: p.slots})
	}
	return nodes
}
