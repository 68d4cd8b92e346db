package migrate

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"slices"
	"strings"

	"sigrun/internal/net/client"
	"sigrun/internal/tools/shared/dataset"
	"sigrun/internal/tools/shared/remote"
	"sigrun/internal/tools/shared/settings"
	"sigrun/internal/tools/shared/verify"
)

// The values of Report.Method.
const (
	byReplication = "replication"
	byStream      = "stream"
	byScan        = "scan"
)

// checker turns the facts collected from both sides into a report.
//
// Each rule is a method that looks at one subject. It can find three things:
//
//   - A problem (refuse) ends the run before anything has changed.
//   - A warning (warn) is only shown.
//   - A gap is something that cannot be copied or compared, or a way in which the target protects the data less than
//     the source. It is a problem unless the user has accepted it by name.
//
// All rules run even after a problem, so the user sees everything at once.
type checker struct {
	Report
	*job
	gaps    verify.Gaps
	surveys []*keySurvey // one for each primary of the source
	setUps  setUps
}

// check looks for all that could prevent a migration or surprise the user. It changes nothing, except that it may
// lift the target's fence.
func check(ctx context.Context, j *job) (*Report, error) {
	if err := j.checkDistinct(); err != nil {
		return nil, err
	}
	c := &checker{job: j, gaps: verify.Gaps{}}
	c.Types = map[string]int{}
	c.method()
	c.findOtherDatabases(c.gaps)
	if err := c.findTargetWriters(ctx, c.gaps); err != nil {
		return nil, err
	}
	steps := []func(context.Context) error{c.commands, c.surveyKeys, c.summarize, c.setUp, c.memory, c.clocks}
	for _, step := range steps {
		if err := step(ctx); err != nil {
			return nil, err
		}
	}
	for _, rule := range []func(){c.cutOver, c.roles, c.selection, c.targetData, c.addresses, c.databases} {
		rule()
	}
	for _, p := range j.pairs() {
		c.modules(p.from, p.to)
		c.definitions(p.from, p.to)
	}
	c.addGaps()
	if len(c.Problems) == 0 {
		if err := c.tryTarget(ctx); err != nil {
			return nil, err
		}
		c.addGaps()
	}
	return &c.Report, nil
}

// warn adds a warning. Like refuse, it says nothing twice, although a rule runs for each pair.
func (c *checker) warn(format string, args ...any) {
	c.Warnings = appendOnce(c.Warnings, fmt.Sprintf(format, args...))
}

func (c *checker) refuse(format string, args ...any) {
	c.Problems = appendOnce(c.Problems, fmt.Sprintf(format, args...))
}

func appendOnce(list []string, text string) []string {
	if slices.Contains(list, text) {
		return list
	}
	return append(list, text)
}

func (c *checker) addGaps() {
	warnings, problems := c.describeGaps(c.gaps)
	c.Warnings = append(c.Warnings, warnings...)
	c.Problems = append(c.Problems, problems...)
}

// commands looks for commands that clients have used, and that the target lacks.
func (c *checker) commands(ctx context.Context) error {
	reads, err := c.missingCommands(ctx, c.gaps)
	if len(reads) > 0 {
		c.warn("The target lacks commands that clients have used: %s.", strings.Join(reads, ", "))
	}
	return err
}

// hasPatterns reports whether only a look at each key shows how many are selected.
func hasPatterns(s dataset.Selection) bool { return len(s.Match)+len(s.Exclude) > 0 }

// summarize describes both sides. With a selection, it counts only the selected keys.
func (c *checker) summarize(ctx context.Context) error {
	selection := c.options.Selection
	c.Source, c.Target = c.source.summary(selection), c.target.summary(selection.Reversed())
	if !hasPatterns(selection) {
		return nil
	}
	c.Source.Keys, c.Target.Keys = 0, 0
	for _, survey := range c.surveys {
		c.Source.Keys += survey.seen
	}
	for _, p := range c.target.primaries {
		err := selection.Reversed().Scan(ctx, p.Conn, nil, 0, func(_ int, keys []string) error {
			c.Target.Keys += int64(len(keys))
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}

func (s *side) summary(selection dataset.Selection) Summary {
	sum := Summary{
		Address:   s.Addr,
		Version:   s.primaries[0].info.Product(),
		Primaries: len(s.primaries),
		Keys:      s.sum(selection.MaxKeys),
		Memory:    s.sum(func(info client.Info) int64 { return info.Int("used_memory") + info.ColdBytes() }),
	}
	for _, p := range s.primaries {
		sum.Libraries = max(sum.Libraries, len(p.libraries.Elems))
		sum.Search = max(sum.Search, len(p.outline.Objects))
	}
	return sum
}

// chooseMethod returns how to copy. Replication needs two single servers that can each be the other's replica.
func (j *job) chooseMethod() string {
	src, dst := j.source.primaries[0], j.target.primaries[0]
	areSingle := j.source.found.IsSingle() && j.target.found.IsSingle()
	canSwapRoles := areSingle && cmp.Or(src.noFailover, src.noConfig, dst.noReplicaOf, dst.noConfig, dst.noPsync) == nil
	switch {
	case j.options.Scan || j.source.any(func(s *serverFacts) bool { return s.noPsync != nil }):
		return byScan
	case canSwapRoles && j.promisesWayBack() && !hasPatterns(j.options.Selection):
		return byReplication
	}
	return byStream
}

func (c *checker) method() {
	c.Method, c.WayBack = c.chooseMethod(), c.promisesWayBack()
	if err := c.source.primaries[0].noPsync; err != nil {
		c.warn("Replication is not possible (%v).", err)
	}
	if c.Method == byScan {
		c.warn("A copy by SCAN is consistent only once writes have stopped, " +
			"and they must stop for a whole pass over the data.")
	}
}

// roles requires primaries whose role nothing else is about to change. The target may already follow the source.
func (c *checker) roles() {
	canResume := c.Method == byReplication &&
		attached(c.options.Source, c.source.primaries[0].info, c.target.primaries[0].info)
	for _, p := range c.source.primaries {
		c.primary(c.source, p, "Migrate from the primary.")
		c.settled(c.source, p)
		if isRetired(p.serverFacts) {
			c.refuse("The source has already handed over to another server, so its data is stale. "+
				"To use it again, send each of its servers %s.", p.howToOpen())
		}
	}
	for _, p := range c.target.primaries {
		if !canResume {
			c.primary(c.target, p, "Send it REPLICAOF NO ONE first.")
		}
		c.settled(c.target, p)
	}
}

// isRetired reports whether a server has handed over to another in a cutover with a fence.
func isRetired(s *serverFacts) bool { return s.fenceState() == fenceClosed }

// primary refuses a replica, with advice for one that is not a member of a group.
func (c *checker) primary(s *side, p *server, advice string) {
	switch {
	case !p.info.IsReplica():
	case p.info.InGroup():
		c.refuse("The %s is a member of a quorum group, but does not lead it. "+
			"Use the port of any member, and not its quorum-local-port.", s.role)
	default:
		c.refuse("The %s is a replica of %s. %s", s.role, primaryOf(p.info), advice)
	}
}

// settled refuses a server that unknown Sentinels control, or that is in a failover or an unfinished cutover.
func (c *checker) settled(s *side, p *server) {
	const useSentinel = "Use the address of a Sentinel, and pass --%[1]s-sentinel NAME."
	if p.sentinels.At(1).Int() > 0 && s.Sentinel == "" {
		c.refuse("Sentinel watches the %s. "+useSentinel, s.role)
	} else if p.sentinels.Err != nil && s.found.IsSingle() && len(settings.Replicas(p.info)) > 0 {
		c.gaps["sentinels"] = fmt.Sprintf("Sentinel may watch the %s (%v). "+useSentinel, s.role, p.sentinels.Err)
	}
	if failingOver(p.info) {
		c.refuse("The %s is in a failover. Wait for it, or send it FAILOVER ABORT.", s.role)
	}
	if p.fenceState() == fenceClosing {
		c.refuse("The %s refuses writes because a cutover did not finish. If no application has switched yet, send "+
			"each of its servers %s, and run this command again with --replace.", s.role, p.howToOpen())
	}
}

// selection looks at what the selected keys leave behind, and at what they do to an earlier move of whole servers.
func (c *checker) selection() {
	s := c.options.Selection
	if s.IsAll() {
		return
	}
	if c.Source.Keys == 0 {
		c.refuse("The source has no keys %v.", s)
	}
	if c.Source.Libraries+c.Source.Search > 0 && !c.options.WholeSource {
		c.gaps["definitions"] = fmt.Sprintf("Only the keys %v are copied. Create the function libraries and search "+
			"indexes that they need on the target yourself.", s)
	}
	if c.target.any(isRetired) && !c.undoesMove() {
		c.gaps["way-back"] = "The target keeps its data for a rollback, and would take writes to all of it again. " +
			"Choose another target."
	}
}

// fewKeys is how many keys a new server may hold from being tried out.
const fewKeys = 100

// targetData guards the data on the target. Where the URLs may be swapped, or the target may have newer data than the
// source, even --replace is not enough.
func (c *checker) targetData() {
	hasDefinitions := c.Target.Libraries+c.Target.Search > 0 && c.options.Selection.IsAll()
	if move := c.indexMove(); move != nil {
		hasDefinitions = c.target.any(func(s *serverFacts) bool { return len(move.Target(s.outline).Objects) > 0 })
	}
	isLoading := c.target.any(func(s *serverFacts) bool { return s.info["loading"] == "1" })
	if c.Target.Keys == 0 && !hasDefinitions && !isLoading {
		return
	}

	ifSure := fmt.Sprintf("If you are sure, first delete its keys %v yourself.", c.options.Selection.Reversed())
	src, dst := c.source.primaries[0].info, c.target.primaries[0].info
	hasFarMoreKeys := c.Target.Keys > 2*c.Source.Keys+fewKeys
	switch {
	case copying(src, dst): // the data is the source's own
	case c.target.any(isRetired):
		c.replaces = true
		c.warn("The data that the target has kept since the last cutover will be replaced.")
		if hasFarMoreKeys || c.Source.Keys == 0 && c.Target.Keys > 0 {
			c.gaps["fewer-keys"] = fmt.Sprintf("The source has only %d keys, and the target had %d at the last "+
				"cutover. If the source has lost data, the target holds the last copy.", c.Source.Keys, c.Target.Keys)
		}
	case c.Source.Keys == 0 && c.Target.Keys > 0:
		c.refuse("The source is empty and the target is not. Are the URLs in the wrong order?")
	case hasFarMoreKeys:
		c.refuse("The target has far more keys than the source. Are the URLs in the wrong order? %s", ifSure)
	case c.Target.Keys > 0 && wasPromotedFrom(src, dst):
		c.refuse("The target has taken over from the source before, and has had writes since. %s", ifSure)
	case c.Target.Keys > 0 && c.hasMoved(func(r record) bool { return r.TookOver }):
		c.refuse("The target has taken over from the source before, and may have had writes since. %s", ifSure)
	case c.options.Replace:
		c.replaces = true
		c.warn("The target's keys %v will be replaced.", c.options.Selection.Reversed())
		isOfOtherProcess := func(r record) bool { return r.From.Identity != c.source.party().Identity }
		if c.Target.Keys > 0 && c.hasMoved(isOfOtherProcess) {
			c.gaps[lossGap] = "The source has restarted or failed over since an earlier run. If it has lost writes, " +
				"the target holds their last copy."
		}
	default:
		c.refuse("The target is not empty. Pass --replace to delete its keys %v.", c.options.Selection.Reversed())
	}
}

// addresses refuses a loopback address that a server on another machine would have to connect to.
func (c *checker) addresses() {
	if c.Method != byReplication {
		return
	}
	src, dst := c.options.Source, c.options.Target
	if src.PeerAddr == "" && isLoopback(src) && !isLoopback(dst) {
		c.refuse("The target may not reach the source at %s. Pass --source-address.", src.Addr)
	}
	if dst.PeerAddr == "" && isLoopback(dst) && !isLoopback(src) {
		c.refuse("The source may not reach the target at %s. Pass --target-address.", dst.Addr)
	}
}

func isLoopback(s Side) bool {
	host, _ := s.hostPort()
	return host == "localhost" || net.ParseIP(host).IsLoopback()
}

// clocks adds a gap for clocks that are apart. The target's time is read between two of the source's, so that a slow
// answer does not count.
func (c *checker) clocks(ctx context.Context) error {
	const maxSkewMillis = 1000
	for _, p := range c.pairs() {
		var millis [3]int64
		for i, conn := range []*remote.Conn{p.Source, p.Target, p.Source} {
			now, err := conn.Do(ctx, "TIME")
			if remote.Refused(err) {
				c.gaps["clocks"] = fmt.Sprintf("Cannot compare the clocks (%v). Keys expire by them.", err)
				return nil
			} else if err != nil {
				return err
			}
			millis[i] = now.At(0).Int()*1000 + now.At(1).Int()/1000
		}
		if skew := max(millis[0]-millis[1], millis[1]-millis[2]); skew > maxSkewMillis {
			c.gaps["clocks"] = fmt.Sprintf("The clocks of %s and %s are %d ms apart, so keys will expire that much "+
				"earlier or later. Synchronize them.", p.from.Addr, p.to.Addr, skew)
		}
	}
	return nil
}
