package settings

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"sigrun/internal/config"
)

// settings compares all settings that either server shows.
func (c *comparison) settings() {
	if err := cmp.Or(c.source.settingsErr, c.target.settingsErr); err != nil {
		c.add(Setting, "settings", fmt.Sprintf("Settings were not compared (%v).", err))
		return
	}
	const inEveryRelease = "proto-max-bulk-len"
	if !c.source.settings[inEveryRelease].shown() || !c.target.settings[inEveryRelease].shown() {
		c.add(Setting, "settings", "A server shows only some of its settings. The others were not compared.")
	}

	var unknown []string
	for _, name := range slices.Sorted(maps.Keys(c.source.settings)) {
		id, known := config.Lookup(name)
		switch {
		case ignored(name):
		case known:
			c.knownSetting(id)
		case !c.target.settings[name].shown():
			unknown = append(unknown, name)
		case c.source.settings[name].value != c.target.settings[name].value:
			// The value could be a secret, or a path on the source's machine.
			c.add(Setting, name, name+" has another value on the target. This tool does not know the setting.")
		}
	}
	if len(unknown) > 0 {
		c.add(Setting, "settings", "The target lacks these settings of the source: "+strings.Join(unknown, ", ")+".")
	}
}

// knownSetting compares a setting of Sigrun's table.
func (c *comparison) knownSetting(id config.ID) {
	name := id.Name()
	source, target := c.source.settings[name], c.target.settings[name]
	if c.target.isSigrun() && !id.Effective() {
		if source.value != id.Default() {
			c.add(Setting, name, fmt.Sprintf("%s is %q on the source. The target ignores it.", name, source.value))
		}
		return
	}

	p := pair{comparison: c, from: source, to: target}
	verdict := p.differs()
	if rule := rules[name]; rule != nil {
		verdict = rule(&p)
	}
	if !verdict.noticeable {
		return
	}
	text := fmt.Sprintf("%s is %s on the source and %s on the target.", name, p.from.describe(), p.to.describe())
	if verdict.remark != "" {
		text += " " + verdict.remark
	}
	switch flags := id.Flags(); {
	case verdict.manual || !source.shown() || !target.shown():
		c.add(Setting, name, text)
	case flags&config.Immutable != 0:
		c.add(Setting, name, text+" A change needs a restart.")
	case flags&config.Local != 0 && c.target.inGroup():
		c.add(Setting, name, text+" Set it on each member of the group.")
	default:
		c.add(Setting, name, text, slices.Concat(target.setter, []string{p.from.value}))
	}
}

func (s setting) describe() string {
	if !s.shown() {
		return "absent"
	}
	return strconv.Quote(s.value)
}
