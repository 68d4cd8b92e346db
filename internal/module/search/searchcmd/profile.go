package searchcmd

import (
	"bytes"
	"cmp"
	"slices"
	"strconv"
	"strings"

	"sigrun/internal/command"
	"sigrun/internal/module/search"
	"sigrun/internal/module/search/query"
	"sigrun/internal/module/search/searcher"
	"sigrun/internal/net/resp"
)

// FT.EXPLAIN index query [options], FT.EXPLAINCLI index query [options]

func (f *family) explain(c *command.Ctx) error {
	ix, s, err := f.parseSearch(c)
	if err != nil {
		return err
	}
	root, err := s.request.Parse(ix.Schema(), c.Budget())
	if err != nil {
		return err
	}
	tree := query.Explain(root, ix.Schema(), c.Budget())
	if !c.ChargeReply(2 * len(tree)) {
		return c.Budget().Err()
	}
	if c.Spec.Name == "ft.explain" {
		c.W.BulkString(tree)
	} else {
		write(c.W, words(strings.Split(tree, "\n")))
	}
	return nil
}

// FT.PROFILE index SEARCH|AGGREGATE|HYBRID [LIMITED] QUERY query [options]

func (f *family) profile(c *command.Ctx) error {
	run, a := f.queries[strings.ToLower(string(c.Arg(2)))], command.NewArgs(c.Argv[3:])
	p := profile{limited: a.Flag("LIMITED"), resp3: c.W.Proto3}
	switch {
	case run == nil:
		return command.ReplyError("No `SEARCH` or `AGGREGATE` provided")
	case !a.Flag("QUERY") || !a.More():
		return command.ReplyError("The QUERY keyword is expected")
	}
	caller, argv, profiler := c.Caller, c.Argv, &search.Profiler{Caller: c.Caller}
	c.Caller, c.Argv = profiler, slices.Concat(argv[:2], argv[3+a.Pos():])
	defer func() { c.Caller, c.Argv = caller, argv }()
	mark, began := c.W.Mark(), f.svc.Clock.Mono()
	if err := run(c); err != nil {
		return err
	}
	report := p.report(profiler, float64(f.svc.Clock.Mono()-began)/1e6)
	attach(c.W, mark, report)
	return nil
}

// attach adds a profile to the reply that begins at mark.
func attach(w *resp.Writer, mark int, report any) {
	if bytes.HasPrefix(w.Buf[mark:], []byte("%")) { // a map of less than nine pairs gets one more
		w.Buf[mark+1]++
		write(w, "profile", report)
	} else {
		write(w, report)
		w.PatchArray(mark, 2)
	}
}

type profile struct{ limited, resp3 bool }

func (p profile) report(done *search.Profiler, total float64) any {
	var iterators, processors list
	for _, root := range done.Profiles {
		iterators = append(iterators, p.iterator(root))
	}
	for _, s := range done.Stages {
		processors = append(processors, pairs{"Type", s.Name, "Time", s.Millis, "Counter", s.Count})
	}
	head := pairs{"Total profile time", total, "Parsing time", done.Parsing, "Pipeline creation time", done.Planning}
	if p.resp3 {
		return append(head, "Warning", cmp.Or(strings.Join(done.Warnings, "; "), "None"), "Iterators profile", iterators, "Result processors profile", processors)
	}
	return list{head[:2], head[2:4], head[4:], append(list{"Warning"}, words(done.Warnings)...),
		append(list{"Iterators profile"}, iterators...), append(list{"Result processors profile"}, processors...)}
}

// iterator describes a part of the query. Timing each would cost more than running it, so
// its time is 0.
func (p profile) iterator(part searcher.Profile) pairs {
	out := pairs{"Type", part.Type}
	if part.Label != "" {
		out = append(out, part.Label, part.Detail)
	}
	out = append(out, "Time", 0.0, "Counter", part.Visits)
	if part.Size >= 0 {
		out = append(out, "Size", part.Size)
	}
	var children list
	for _, child := range part.Parts {
		children = append(children, p.iterator(child))
	}
	switch {
	case children == nil:
		return out
	case part.Unary:
		return append(out, "Child iterator", children[0])
	case p.limited && part.Type == "UNION" && part.Detail != "UNION":
		return append(out, "Child iterators", "The number of iterators in the union is "+strconv.Itoa(len(children)))
	case p.resp3:
		return append(out, "Child iterators", children)
	}
	return append(append(out, "Child iterators"), children...)
}
