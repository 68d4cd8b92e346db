// Package findings says in sentences what is wrong with a server, and which commands stand out in its logs.
//
// Each rule in rules.go looks at the same facts. A rule whose facts the server or the user's rights withhold stays
// silent, and the report says what was withheld.
package findings

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"sigrun/internal/net/client"
	"sigrun/internal/tools/shared/gateway"
)

// Level is how urgent a finding is.
type Level int

// The values of Level.
const (
	Note     Level = iota // worth knowing
	Warning               // will cause trouble
	Critical              // is causing trouble now
)

// Finding is one thing that is wrong.
type Finding struct {
	Rule     string `json:"rule"`
	Level    Level  `json:"level"`
	Text     string `json:"text"`
	Evidence string `json:"evidence"` // the figures behind it, and what to do
	Link     string `json:"link"`     // the view of the console that shows more
}

// Report is the findings about a node, the most urgent first.
type Report struct {
	Findings  []Finding `json:"findings"`
	Unchecked []string  `json:"unchecked"` // errors from queries whose checks were skipped
}

// facts holds a node's replies to the diagnostic queries. A field is empty if its query failed.
type facts struct {
	info        client.Info
	settings    client.Info
	defaultUser []string     // the default user's ACL flags
	metrics     client.Reply // HISTORY METRICS for the last ten minutes
	commands    client.Reply // HISTORY COMMANDS for the last hour
	events      client.Reply // all of HISTORY EVENTS
}

// Examine asks a node and applies all rules.
func Examine(ctx context.Context, g *gateway.Gateway, node string) (*Report, error) {
	target := gateway.Target{Node: node}
	info, err := g.Do(ctx, target, "INFO", "everything")
	if err != nil {
		return nil, err
	}
	f := facts{info: client.ParseInfo(info.Text), settings: client.Info{}}
	var settings, user, cluster client.Reply
	isSigrun, hasData := f.info["sigrun_version"] != "", f.info["sentinel_masters"] == ""
	report := &Report{Unchecked: []string{}}
	for _, question := range []struct {
		applies bool
		line    string
		answer  *client.Reply
	}{
		{hasData, "CONFIG GET *", &settings},
		{true, "ACL GETUSER default", &user},
		{f.info["cluster_enabled"] == "1", "CLUSTER INFO", &cluster},
		{isSigrun, "HISTORY METRICS LAST 600 FIELDS memory rejected evicted busiest-loop", &f.metrics},
		{isSigrun, "HISTORY COMMANDS LAST 3600", &f.commands},
		{isSigrun, "HISTORY EVENTS LAST 2000000000", &f.events},
	} {
		if !question.applies {
			continue
		}
		if *question.answer, err = g.Do(ctx, target, strings.Fields(question.line)...); err != nil {
			report.Unchecked = append(report.Unchecked, err.Error())
		}
	}
	for i := 0; i < len(settings.Elems); i += 2 {
		f.settings[settings.At(i).Text] = settings.At(i + 1).Text
	}
	maps.Copy(f.info, client.ParseInfo(cluster.Text))
	f.defaultUser = user.Field("flags").Texts()
	report.Findings = f.apply()
	return report, nil
}

func (f *facts) apply() []Finding {
	all := []Finding{}
	for _, rule := range rules {
		if found := rule.check(f); found != nil {
			found.Rule, found.Link = rule.name, rule.link
			all = append(all, *found)
		}
	}
	slices.SortStableFunc(all, func(a, b Finding) int { return cmp.Compare(b.Level, a.Level) })
	return all
}

func found(level Level, text, evidence string, args ...any) *Finding {
	return &Finding{Level: level, Text: text, Evidence: fmt.Sprintf(evidence, args...)}
}

// now is the server's time in Unix seconds.
func (f *facts) now() int64 { return f.info.Int("server_time_usec") / 1e6 }

// series returns the samples of a metric, about one for each second.
func (f *facts) series(name string) (values []float64) {
	for _, text := range f.metrics.Field(name).Texts() {
		v, _ := strconv.ParseFloat(text, 64)
		values = append(values, v)
	}
	return values
}

// recent returns how far a counter has risen lately. Without a history, that is since startup.
func (f *facts) recent(metric, field string) (count int64, when string) {
	if f.metrics.Elems == nil {
		return f.info.Int(field), "since startup"
	}
	sum := 0.0
	for _, v := range f.series(metric) {
		sum += v
	}
	return int64(math.Round(sum)), "in the last ten minutes"
}

// details returns the detail text of each event of the given kind that is no older than maxAge.
func (f *facts) details(kind string, maxAge time.Duration) (details []string) {
	for _, e := range f.events.Elems {
		if e.Field("event").Text == kind && f.now()-e.Field("time").Int() <= int64(maxAge.Seconds()) {
			details = append(details, e.Field("detail").Text)
		}
	}
	return details
}

// unsaved returns the details of the events of the kind change that no event of the kind save has followed.
func (f *facts) unsaved(change, save string) (details []string) {
	if f.info["quorum_state"] != "" { // a group keeps such changes in its log
		return nil
	}
	for _, e := range f.events.Elems {
		switch e.Field("event").Text {
		case change:
			what, _, _ := strings.Cut(e.Field("detail").Text, " by ") // a user's name follows
			details = append(details, what)
		case save:
			details = nil
		}
	}
	slices.Sort(details)
	return slices.Compact(details)
}

func size(bytes int64) string {
	n, units := float64(bytes), []string{"B", "KB", "MB", "GB", "TB"}
	for n >= 1000 && len(units) > 1 {
		n, units = n/1024, units[1:]
	}
	return strconv.FormatFloat(n, 'g', 3, 64) + " " + units[0]
}

func duration(seconds int64) string {
	const minute, hour, day = 60, 3600, 86400
	switch {
	case seconds >= 2*day:
		return fmt.Sprint(seconds/day, " days")
	case seconds >= 2*hour:
		return fmt.Sprint(seconds/hour, " hours")
	case seconds >= 2*minute:
		return fmt.Sprint(seconds/minute, " minutes")
	}
	return fmt.Sprint(seconds, " s")
}
