package settings

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"sigrun/internal/config"
	"sigrun/internal/tools/shared/remote"
)

// settings compares all settings that either server shows.
func (c *comparison) settings() {
	if err := cmp.Or(c.source.settingsErr, c.target.settingsErr); err != nil {
		c.setting("settings", Unknown, fmt.Sprintf("Settings were not compared (%v).", err))
		return
	}
	const inEveryRelease = "proto-max-bulk-len"
	if !c.source.settings[inEveryRelease].shown() || !c.target.settings[inEveryRelease].shown() {
		c.setting("settings", Unknown, "A server shows only some of its settings. The others were not compared.")
	}

	var unknown []string
	covered := c.database()
	for _, name := range slices.Sorted(maps.Keys(c.source.settings)) {
		id, known := config.Lookup(name)
		switch {
		case ignored(name), slices.Contains(covered, name):
		case known:
			c.knownSetting(id)
		case !c.target.settings[name].shown():
			unknown = append(unknown, name)
		case c.source.settings[name].value != c.target.settings[name].value:
			// The value could be a secret, or a path on the source's machine.
			c.setting(name, "", name+" has another value on the target. This tool does not know the setting.")
		}
	}
	if len(unknown) > 0 {
		c.setting("settings", "", "The target lacks these settings of the source: "+strings.Join(unknown, ", ")+".")
	}
}

// knownSetting compares a setting of Sigrun's table.
func (c *comparison) knownSetting(id config.ID) {
	name := id.Name()
	p := c.pairOf(name)
	if id.TakesPairs() && c.isShared() { // the other pairs are those of other applications
		p.to = p.to.only(p.from)
	}
	if c.target.info.IsSigrun() && !id.Effective() {
		if p.from.value != id.Default() {
			c.setting(name, "", fmt.Sprintf("%s is %q on the source. The target ignores it.", name, p.from.value))
		}
		return
	}
	if !p.matters() {
		return
	}

	risk := p.risk()
	text := fmt.Sprintf("%s is %s on the source and %s on the target.", name, p.from.describe(), p.to.describe())
	switch {
	case risk == Persistence && c.source.InGroup():
		text += " The source is a quorum group, which syncs every write to disk."
	case p.hidesEvents():
		text += " The source does not show the classes n, o and c beside A, so look for them in its config file."
	}
	switch flags := id.Flags(); {
	case p.byHand() != "":
		c.setting(name, risk, text+" "+p.byHand())
	case !p.from.shown() || !p.to.shown():
		c.setting(name, risk, text)
	case flags&config.Immutable != 0:
		c.setting(name, risk, text+" A change needs a restart.")
	case flags&config.Local != 0 && c.target.InGroup():
		c.setting(name, risk, text+" Set it on each member of the group.")
	default:
		c.setting(name, risk, text, p.copyCommand(id))
	}
}

// setting records a difference that is not about a user, and the command that removes it if there is one.
func (c *comparison) setting(name string, risk Risk, text string, command ...remote.Command) {
	if c.isShared() && command != nil {
		command, text = nil, text+" That is not copied, because it would apply to all keys of the target."
	}
	c.add(Difference{Kind: Setting, Name: name, Risk: risk, Text: text, commands: command})
}

func (s setting) describe() string {
	if !s.shown() {
		return "absent"
	}
	return strconv.Quote(s.value)
}
