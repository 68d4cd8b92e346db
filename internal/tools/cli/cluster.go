package cli

import (
	"errors"
	"strconv"
	"strings"

	"sigrun/internal/net/client"
	"sigrun/internal/tools/cli/clustermgr"
	"sigrun/internal/tools/cli/session"
	"sigrun/internal/tools/cli/shell"
)

// addClusterOptions adds --cluster and all --cluster-* to table.
func addClusterOptions(table map[string]option, o *clustermgr.Options) {
	addWeight := func(value string) error {
		o.Weights = append(o.Weights, value)
		return nil
	}
	setThreshold := func(value string) error {
		o.Threshold, _ = strconv.ParseFloat(leading(value, floatCharacters), 64)
		return nil
	}

	table["--cluster"] = option{hasValue: true}
	for names, row := range map[string]option{ // a key lists the spellings of one option
		"replicas":     number(&o.Replicas),
		"slots":        number(&o.Slots),
		"timeout":      number(&o.Timeout),
		"pipeline":     number(&o.Pipeline),
		"to":           text(&o.To),
		"from":         text(&o.From),
		"from-user":    text(&o.FromUser),
		"from-pass":    text(&o.FromPassword),
		"from-askpass": {},
		"weight":       {true, addWeight},
		"threshold":    {true, setThreshold},
		"yes":          on(&o.Yes),
		"simulate":     on(&o.Simulate),
		"replace":      on(&o.Replace),
		"copy":         on(&o.Copy),

		"primary-id primaries-id master-id":     text(&o.PrimaryID),
		"replica slave":                         on(&o.AsReplica),
		"only-primaries only-masters":           on(&o.OnlyPrimaries),
		"only-replicas":                         on(&o.OnlyReplicas),
		"use-empty-primaries use-empty-masters": on(&o.UseEmpty),
		"use-atomic-slot-migration":             on(&o.Atomic),
		"search-multiple-owners":                on(&o.SearchOwners),

		"fix-with-unreachable-primaries fix-with-unreachable-masters": on(&o.FixUnreachable),
	} {
		for name := range strings.FieldsSeq(names) {
			table["--cluster-"+name] = row
		}
	}
}

// takeClusterWords consumes the words up to the next option. They are arguments of the
// subcommand, or further weights if the last option was --cluster-weight.
func (o *options) takeClusterWords(last string, args []string) (rest []string) {
	for ; len(args) > 0 && !strings.HasPrefix(args[0], "-"); args = args[1:] {
		switch {
		case last == "--cluster-weight" && strings.Contains(args[0], "="):
			o.cluster.Weights = append(o.cluster.Weights, args[0])
		case o.has("--cluster"):
			o.command = append(o.command, args[0])
		default:
			return args
		}
	}
	return args
}

func (p *program) manageCluster() (err error) {
	o := p.cluster
	o.Verbose = p.has("--verbose")
	o.OnlyDB0 = p.has("-n") && p.session.Endpoint.DB == 0
	o.Yes = o.Yes || shell.Getenv("CLUSTER_YES") == "1"
	if p.has("--cluster-from-askpass") {
		if o.FromPassword, err = p.askPassword("Please input import source node password: "); err != nil {
			return err
		}
	}
	if err := p.completeCommand(); err != nil {
		return err
	}
	return clustermgr.Run(p.session, p.plain.In, o, p.given["--cluster"], p.command)
}

// CreateCluster runs "cli --cluster create" with a login. Its output is shown only if it fails, as the error.
func CreateCluster(login client.Endpoint, addresses []string, replicas int) error {
	options := clustermgr.Defaults()
	options.Yes = true
	options.Replicas = replicas

	var report strings.Builder
	s := &session.Session{Endpoint: login, Out: &report, ErrOut: &report}
	if err := clustermgr.Run(s, nil, options, "create", addresses); err != nil {
		s.Report(err)
		return errors.New(strings.TrimSpace(report.String()))
	}
	return nil
}
