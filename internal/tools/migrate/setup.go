package migrate

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"sigrun/internal/net/client"
	"sigrun/internal/tools/shared/remote"
	"sigrun/internal/tools/shared/settings"
	"sigrun/internal/tools/shared/verify"
)

// This file compares and copies what applications rely on beside the data: users and settings.

// unsavedGap is the name of the gap for a protection that a restart of the target would take away again.
const unsavedGap = "unsaved"

// copyOptions has the option that copies each kind of difference.
var copyOptions = map[settings.Kind]string{settings.User: "--copy-users", settings.Setting: "--copy-settings"}

func (o *Options) copies(d settings.Difference) bool {
	return d.Copyable() && (d.Kind == settings.User && o.CopyUsers || d.Kind == settings.Setting && o.CopySettings)
}

// setUp is how one server of the target differs from the source.
type setUp struct {
	*remote.Conn
	server              *settings.Server
	differences, toCopy []settings.Difference
}

type setUps []setUp

func (all setUps) close() {
	for _, s := range all {
		s.Close()
	}
}

// copy reports whether one of the differences that the options copy meets a condition.
func (all setUps) copy(condition func(settings.Difference) bool) bool {
	return slices.ContainsFunc(all, func(s setUp) bool { return slices.ContainsFunc(s.toCopy, condition) })
}

// targetServers returns the primaries of the target, and then all other servers that get its data and have their own
// users and settings.
func (j *job) targetServers() []client.Endpoint {
	all, found := j.target.endpoints(), j.target.found
	replicas := settings.Replicas(found.Primaries[0].Info)
	areFollowers := len(replicas) < len(found.Primaries[0].Members())
	if j.target.Sentinel != "" || found.IsCluster() || areFollowers { // those are known, or share their leader's
		return all
	}
	for _, addr := range replicas {
		all = append(all, j.target.At(addr))
	}
	return all
}

// compareSetUps compares each server of the target with the source's first primary, which is what gets copied. The
// caller must close the connections. They stay logged in, whatever happens to the users.
func (j *job) compareSetUps(ctx context.Context, gaps verify.Gaps) (all setUps, err error) {
	source, err := settings.Read(ctx, j.source.primaries[0].Conn)
	if err != nil {
		return nil, err
	}
	first := j.target.primaries[0]
	options := settings.Options{
		Resharded: len(j.source.primaries) != len(j.target.primaries), Keys: j.options.Selection,
		SourceFollows: j.chooseMethod() == byReplication, GetsLimit: j.limitsTarget(), MayLogInAnew: true,
		WholeSource: j.options.WholeSource,
	}
	for i, endpoint := range j.targetServers() {
		s, isPrimary := setUp{Conn: j.target.To(endpoint)}, i < len(j.target.primaries)
		if s.server, err = settings.Read(ctx, s.Conn); err != nil {
			s.Close()
			if isPrimary {
				return all, err
			}
			addTo(gaps, string(settings.Replication), fmt.Sprintf("Cannot check a replica of the target (%v).", err))
			continue
		}
		options.InMigration = isPrimary && (first.info.IsReplica() || first.setting(importMode) == "yes")
		s.differences = settings.Compare(source, s.server, options)
		followsFirst := i > 0 && s.server.InGroup() // members and shards share all changes
		s.toCopy = slices.DeleteFunc(slices.Clone(s.differences), func(d settings.Difference) bool {
			return followsFirst || !j.options.copies(d)
		})
		all = append(all, s)
	}
	return all, j.compareOtherSources(ctx, all, options)
}

// compareOtherSources adds the differences from the source's other primaries, and from replicas that keep the files in
// place of their primary. None of those can be copied.
func (j *job) compareOtherSources(ctx context.Context, all setUps, options settings.Options) error {
	for i, endpoint := range j.source.endpoints()[1:] {
		s, isPrimary := &all[0], i+1 < len(j.source.primaries)
		if !isPrimary {
			s = &all[len(all)-1] // a replica, if the target has one
		}
		conn := j.source.To(endpoint)
		source, err := settings.Read(ctx, conn)
		conn.Close()
		if err != nil && isPrimary {
			return err
		} else if err != nil { // a replica that is down protects nothing
			continue
		}
		for _, d := range settings.Compare(source, s.server, options) {
			if isPrimary || d.Risk == settings.Persistence {
				s.differences = append(s.differences, settings.Difference{Risk: d.Risk, Text: d.Text})
			}
		}
	}
	return nil
}

// addTo adds a sentence to a gap, unless it is there.
func addTo(gaps verify.Gaps, name, sentence string) {
	if !strings.Contains(gaps[name], sentence) {
		gaps[name] = strings.TrimSpace(gaps[name] + " " + sentence)
	}
}

// judge adds a gap for each risk, and returns the other differences as warnings. With beforeCopy, it passes over those
// that the options are going to copy.
func (j *job) judge(all setUps, gaps verify.Gaps, beforeCopy bool) (warnings []string) {
	var seen, offers []string
	fixes := map[settings.Risk][]string{}
	for i, s := range all {
		for _, d := range s.differences {
			isKnown := slices.Contains(seen, d.Text)
			seen = appendOnce(seen, d.Text)
			if isKnown || beforeCopy && j.options.copies(d) {
				continue
			}
			if i > 0 {
				d.Text = "On " + s.Addr + ": " + d.Text
			}
			fix := "change that on the target"
			if d.Copyable() && !j.options.copies(d) {
				fix = "pass " + copyOptions[d.Kind]
				offers = appendOnce(offers, copyOptions[d.Kind])
			} else if d.Risk == settings.Unknown {
				fix = "compare the passwords, the persistence and maxmemory-policy yourself"
			}
			if d.Risk == "" {
				warnings = append(warnings, d.Text)
				continue
			}
			addTo(gaps, string(d.Risk), d.Text)
			fixes[d.Risk] = appendOnce(fixes[d.Risk], fix)
		}
	}
	for risk, list := range fixes {
		addTo(gaps, string(risk), "To protect the data as well as the source does, "+strings.Join(list, ", and ")+".")
	}
	if len(offers) > 0 && len(warnings) > 0 {
		warnings = append(warnings,
			"To give the target the source's values where that is safe, pass "+strings.Join(offers, " and ")+".")
	}
	return warnings
}

// unsaved returns a warning if a server would lose its copies at a restart. If those protect the data, that is a gap.
func (s setUp) unsaved(cause error, gaps verify.Gaps) (warnings []string) {
	if cause == nil {
		return nil
	}
	text := fmt.Sprintf("A restart of the target would undo the copy of %s (%v). "+
		"Put that into its configuration yourself, or give it a file that it can write.", namesOf(s.toCopy), cause)
	if !slices.ContainsFunc(s.toCopy, func(d settings.Difference) bool { return d.Risk != "" }) {
		return []string{text}
	}
	addTo(gaps, unsavedGap, text)
	return nil
}

func namesOf(differences []settings.Difference) string {
	var names []string
	for _, d := range differences {
		names = append(names, d.Name)
	}
	return strings.Join(names, ", ")
}

func needsNewLogin(d settings.Difference) bool { return d.NewLogin }

// setUp judges the users and settings that the target will have once the options have copied theirs.
func (c *checker) setUp(ctx context.Context) (err error) {
	c.setUps, err = c.compareSetUps(ctx, c.gaps)
	c.setUps.close()
	if err != nil {
		return err
	}
	c.Warnings = append(c.Warnings, c.judge(c.setUps, c.gaps, true)...)
	for _, s := range c.setUps {
		for _, warning := range s.unsaved(settings.Save(ctx, nil, s.toCopy), c.gaps) {
			c.warn("%s", warning)
		}
		if c.options.CheckOnly && len(s.toCopy) > 0 {
			c.warn("Without --check, this would be copied: %s.", namesOf(s.toCopy))
		}
	}
	if c.source.Sentinel != "" && c.target.Sentinel == "" && !c.target.primaries[0].info.InGroup() {
		c.warn("Applications ask Sentinel for %q, and the target has no Sentinel.", c.source.Sentinel)
	}
	return c.checkSentinelClients(ctx, c.gaps, c.setUps.copy(needsNewLogin))
}

// copySetUp gives all servers of the target the source's users and settings, as far as the user has asked for that. It
// must come before the run changes any setting, because it rewrites the target's config files.
func (j *job) copySetUp(ctx context.Context) error {
	if j.options.CheckOnly || !j.options.CopyUsers && !j.options.CopySettings {
		return nil
	}
	var err error
	if j.copiedSetUp, err = j.sourceSetUp(ctx); err != nil {
		return err
	}
	gaps := verify.Gaps{}
	all, err := j.compareSetUps(ctx, gaps)
	defer all.close()
	for _, s := range all { // a later run could not tell an unsaved copy from the target's own settings
		s.unsaved(settings.Save(ctx, s.Conn, s.toCopy), gaps)
	}
	if err := errors.Join(err, j.reportGaps(Copying, gaps)); err != nil {
		return err
	}

	uninterrupted := context.WithoutCancel(ctx) // half a copy could lock out replicas and Sentinels
	var copied, warnings []string
	for _, s := range all {
		result, err := settings.Copy(uninterrupted, s.Conn, s.toCopy)
		if err != nil {
			return err
		}
		for _, d := range result.Copied {
			copied = appendOnce(copied, d.Name)
		}
		for _, d := range result.Refused {
			warnings = appendOnce(warnings, "Not copied: "+d.Text)
		}
		for _, warning := range s.unsaved(result.Unsaved, gaps) {
			warnings = appendOnce(warnings, warning)
		}
	}
	if len(copied) > 0 {
		j.say(Copying, "Copied %s.", strings.Join(copied, ", "))
	}
	for _, warning := range warnings {
		j.out(Copying).Warn("%s", warning)
	}
	if all.copy(needsNewLogin) {
		if err := j.logInAnew(uninterrupted); err != nil {
			return err
		}
	}
	if err := j.target.collectFacts(ctx); err != nil {
		return err
	}
	return j.recheckSetUp(ctx, Copying, gaps)
}

// sourceSetUp returns the source's users and settings by name, as far as the options copy them.
func (j *job) sourceSetUp(ctx context.Context) (map[string]string, error) {
	source, items := j.source.primaries[0], map[string]string{}
	server, err := settings.Read(ctx, source.Conn)
	if err != nil {
		return nil, err
	}
	record, _ := server.Record() // what the source hides is a gap already
	if j.options.CopySettings && j.options.Selection.IsAll() {
		items = record.Settings
		for name := range source.changes.found { // this run has changed it
			items[name] = j.copiedSetUp[name]
		}
	}
	for _, line := range record.Users {
		if j.options.CopyUsers {
			words := strings.SplitN(line, " ", 3)
			items[words[0]+" "+words[1]] = line
		}
	}
	return items, nil
}

// changedGap is the name of the gap for users and settings that have changed on the source since their copy.
const changedGap = "changed-settings"

func (j *job) findChangedSetUp(ctx context.Context, gaps verify.Gaps) error {
	if j.copiedSetUp == nil {
		return nil
	}
	now, err := j.sourceSetUp(ctx)
	names := slices.AppendSeq(slices.Collect(maps.Keys(now)), maps.Keys(j.copiedSetUp))
	names = slices.DeleteFunc(names, func(name string) bool { return now[name] == j.copiedSetUp[name] })
	slices.Sort(names)
	if len(names) > 0 && err == nil {
		gaps[changedGap] = "These have changed on the source since their copy: " + listSome(slices.Compact(names)) +
			". Delete any revoked user on the target, and run this command again."
	}
	return err
}

// logInAnew gives the source's login to the run and to the Sentinels, once the target wants a password.
func (j *job) logInAnew(ctx context.Context) error {
	from, to := j.source.Endpoint, &j.target.Endpoint
	to.User, to.Password, to.PasswordFile = from.User, from.Password, from.PasswordFile
	j.options.Target, j.target.found = j.target.Side, nil
	j.say(Copying, "The target now takes the source's login, which its replicas and Sentinels keep using. "+
		"Give it that login in later commands too.")
	return errors.Join(j.target.tellSentinels(ctx), j.target.find(ctx))
}

// recheckSetUp reports gaps, together with those in the users and settings that the target has now.
func (j *job) recheckSetUp(ctx context.Context, step Step, gaps verify.Gaps) error {

	all, err := j.compareSetUps(ctx, gaps)
	all.close()
	if err != nil {
		return err
	}
	j.judge(all, gaps, false)
	if err := j.checkSentinelClients(ctx, gaps, false); err != nil {
		return err
	}
	return j.reportGaps(step, gaps)
}
