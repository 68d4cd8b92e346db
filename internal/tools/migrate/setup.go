package migrate

import (
	"context"
	"slices"
	"strings"

	"sigrun/internal/net/client"
	"sigrun/internal/tools/migrate/scripts"
	"sigrun/internal/tools/shared/settings"
	"sigrun/internal/tools/shared/verify"
)

// This file compares and copies what applications rely on beside the data: users, settings and cached scripts.

// copyOptions has the option that copies each kind of difference.
var copyOptions = map[settings.Kind]string{settings.User: "--copy-users", settings.Setting: "--copy-settings"}

func (o *Options) copies(kind settings.Kind) bool {
	return kind == settings.User && o.CopyUsers || kind == settings.Setting && o.CopySettings
}

// differences compares the users and settings of two servers.
func (j *job) differences(ctx context.Context, source, target client.Endpoint) ([]settings.Difference, error) {
	var servers [2]*settings.Server
	for i, endpoint := range []client.Endpoint{source, target} {
		conn := j.source.To(endpoint)
		server, err := settings.Read(ctx, conn)
		conn.Close()
		if err != nil {
			return nil, err
		}
		servers[i] = server
	}
	options := settings.Options{Resharded: len(j.source.primaries) != len(j.target.primaries)}
	return settings.Compare(servers[0], servers[1], options), nil
}

// setUp warns about the differences in users and settings, and offers to copy them.
func (c *checker) setUp(ctx context.Context) error {
	var offers []string
	for _, p := range c.pairs() {
		differences, err := c.differences(ctx, p.from.Endpoint, p.to.Endpoint)
		if err != nil {
			return err
		}
		for _, d := range differences {
			c.warn("%s", d.Text)
			if d.Copyable() && !c.options.copies(d.Kind) {
				offers = appendOnce(offers, copyOptions[d.Kind])
			}
		}
	}
	if len(offers) > 0 {
		c.warn("To give the target the source's values where that is safe, pass %s.", strings.Join(offers, " and "))
	}
	return nil
}

// copySetUp gives all servers of the target the users and settings of the source's first primary, as far as the user
// has asked for that. It must come before the run changes any setting, because it rewrites the target's config files.
func (j *job) copySetUp(ctx context.Context) error {
	if !j.options.CopyUsers && !j.options.CopySettings {
		return nil
	}
	var lines []string
	for _, endpoint := range j.target.endpoints() {
		differences, err := j.differences(ctx, j.source.primaries[0].Endpoint, endpoint)
		if err != nil {
			return err
		}
		isUnwanted := func(d settings.Difference) bool { return !j.options.copies(d.Kind) }
		conn := j.target.To(endpoint)
		result, err := settings.Copy(ctx, conn, slices.DeleteFunc(differences, isUnwanted))
		conn.Close()
		if err != nil {
			return err
		}
		for _, d := range result.Copied {
			lines = appendOnce(lines, "Copied "+d.Name+".")
		}
		for _, d := range result.Refused {
			lines = appendOnce(lines, "warning: Not copied: "+d.Text)
		}
		for _, note := range result.Notes {
			lines = appendOnce(lines, "warning: "+note)
		}
	}
	if len(lines) > 0 {
		j.say(Copying, "%s", strings.Join(lines, "\n"))
	}
	return j.target.collectFacts(ctx)
}

// copyScripts loads the source's cached scripts into the target. A failure is only a warning, because the cache is
// empty after any restart too.
func (j *job) copyScripts(ctx context.Context) {
	sources := j.source.endpoints()[:len(j.source.primaries)]
	cache, err := scripts.Collect(ctx, sources, j.options.ScriptWatch)
	var copied int
	if err == nil {
		copied, err = scripts.Load(ctx, j.target.endpoints(), cache)
	}
	switch {
	case err != nil:
		j.say(CuttingOver, "warning: Cannot copy the cached scripts: %v", err)
	case cache.Unknown > 0:
		j.say(CuttingOver, "Copied %d cached scripts. The source does not reveal the other %d, which no client has "+
			"run just now. Clients have to load those again when they get NOSCRIPT.", copied, cache.Unknown)
	case copied > 0:
		j.say(CuttingOver, "Copied all %d cached scripts.", copied)
	}
}

// prepareCutOver reports the gaps that clients have caused since the checks, and copies their scripts.
func (j *job) prepareCutOver(ctx context.Context) error {
	gaps := verify.Gaps{}
	for _, p := range j.pairs() {
		if _, err := missingCommands(ctx, p.Pair, gaps); err != nil {
			return err
		}
	}
	if err := j.reportGaps(CuttingOver, gaps); err != nil {
		return err
	}
	j.copyScripts(ctx)
	return nil
}
