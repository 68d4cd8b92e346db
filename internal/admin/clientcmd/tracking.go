package clientcmd

import (
	"strings"

	"sigrun/internal/base/num"
	"sigrun/internal/command"
	"sigrun/internal/exec"
	"sigrun/internal/exec/session"
	"sigrun/internal/notify/tracking"
)

const (
	errTwoTargets  = command.ReplyError("ERR A client can only redirect to a single other client")
	errNoTarget    = command.ReplyError("ERR The client ID you want redirect to does not exist")
	errPrefix      = command.ReplyError("ERR PREFIX option requires BCAST mode to be enabled")
	errSwitchBcast = command.ReplyError(
		"ERR You can't switch BCAST mode on/off before disabling tracking for this client, and then re-enabling it with a different mode.")
	errSwitchOpt = command.ReplyError(
		"ERR You can't switch OPTIN/OPTOUT mode before disabling tracking for this client, and then re-enabling it with a different mode.")
	errOptWithBcast = command.ReplyError("ERR OPTIN and OPTOUT are not compatible with BCAST")
	errBothOpts     = command.ReplyError("ERR You can't specify both OPTIN mode and OPTOUT mode")
	errNotTracking  = command.ReplyError(
		"ERR CLIENT CACHING can be called only when the client is in tracking mode with OPTIN or OPTOUT mode enabled")
	errNotOptIn  = command.ReplyError("ERR CLIENT CACHING YES is only valid when tracking is enabled in OPTIN mode.")
	errNotOptOut = command.ReplyError("ERR CLIENT CACHING NO is only valid when tracking is enabled in OPTOUT mode.")
)

// trackArgs are the options of CLIENT TRACKING.
type trackArgs struct {
	mode     tracking.Mode
	prefixes []string
	to       *session.Session
}

// trackModes are the options of CLIENT TRACKING that take no value.
var trackModes = []struct {
	word string
	mode tracking.Mode
}{
	{"bcast", tracking.Broadcast},
	{"optin", tracking.OptIn},
	{"optout", tracking.OptOut},
	{"noloop", tracking.NoLoop},
}

func parseTrack(c *command.Ctx) (a trackArgs, err error) {
	for i := 3; i < len(c.Argv); i++ {
		word, more := c.Argv[i], i+1 < len(c.Argv)
		switch {
		case more && command.Is(word, "redirect"):
			i++
			if a.to != nil {
				return a, errTwoTargets
			}
			if a.to, err = findTarget(c, c.Argv[i]); err != nil {
				return a, err
			}
		case more && command.Is(word, "prefix"):
			i++
			a.prefixes = append(a.prefixes, string(c.Argv[i]))
		default:
			mode := trackMode(word)
			if mode == 0 {
				return a, command.ErrSyntax
			}
			a.mode |= mode
		}
	}
	return a, nil
}

func trackMode(word []byte) tracking.Mode {
	for _, m := range trackModes {
		if command.Is(word, m.word) {
			return m.mode
		}
	}
	return 0
}

// findTarget returns the session whose ID is arg, the value of REDIRECT.
func findTarget(c *command.Ctx, arg []byte) (found *session.Session, err error) {
	id, ok := num.ParseInt(arg)
	if !ok {
		return nil, command.ErrNotInteger
	}
	found = exec.EngineOf(c).Sessions.Find(uint64(id))
	if found == nil {
		return nil, errNoTarget
	}
	return found, nil
}

// check returns an error if the options conflict with each other or with old, the client's current tracking state. old
// is nil if tracking is off.
func (a *trackArgs) check(old *tracking.Client) error {
	bcast := a.mode&tracking.Broadcast != 0
	in, out := a.mode&tracking.OptIn != 0, a.mode&tracking.OptOut != 0
	switch {
	case !bcast && len(a.prefixes) > 0:
		return errPrefix
	case old != nil && old.Is(tracking.Broadcast) != bcast:
		return errSwitchBcast
	case bcast && (in || out):
		return errOptWithBcast
	case in && out:
		return errBothOpts
	case old != nil && (in && old.Is(tracking.OptOut) || out && old.Is(tracking.OptIn)):
		return errSwitchOpt
	case !bcast:
		return nil
	}
	var have []string
	if old != nil {
		have = old.Prefixes
	}
	o, overlap := tracking.Overlapping(have, a.prefixes)
	if !overlap {
		return nil
	}
	which := "another provided"
	if o.Existing {
		which = "an existing"
	}
	return command.ReplyError("ERR Prefix '" + cText(o.Prefix) + "' overlaps with " + which + " prefix '" +
		cText(o.Other) +
		"'. Prefixes for a single client must not overlap.")
}

// cText makes s safe for an error reply: it truncates s at the first NUL, and replaces line breaks with spaces.
func cText(s string) string {
	s, _, _ = strings.Cut(s, "\x00")
	return strings.NewReplacer("\r", " ", "\n", " ").Replace(s)
}

// CLIENT TRACKING (ON | OFF) [REDIRECT client-id] [PREFIX prefix [PREFIX prefix ...]]
// [BCAST] [OPTIN] [OPTOUT] [NOLOOP]

func track(c *command.Ctx) error {
	a, err := parseTrack(c)
	if err != nil {
		return err
	}
	on, err := parseSwitch(c)
	if err != nil {
		return err
	}
	s := exec.SessionOf(c)
	if !on {
		s.StopTracking()
		c.W.OK()
		return nil
	}
	old := s.Push.Tracker
	if err := a.check(old); err != nil {
		return err
	}
	if a.mode&tracking.Broadcast != 0 {
		if len(a.prefixes) == 0 {
			a.prefixes = []string{""}
		}
		var have []string
		if old != nil {
			have = old.Prefixes
		}
		a.prefixes = tracking.Merge(have, a.prefixes)
	}
	if !exec.Track(c, a.mode, a.prefixes, a.to) {
		return errNoTarget
	}
	c.W.OK()
	return nil
}

// CLIENT CACHING (YES | NO)

func caching(c *command.Ctx) error {
	s := exec.SessionOf(c)
	how := s.Push.Tracker
	if how == nil {
		return errNotTracking
	}
	yes, err := parseYesNo(c.Argv[2])
	switch {
	case err != nil:
		return err
	case yes && !how.Is(tracking.OptIn):
		return errNotOptIn
	case !yes && !how.Is(tracking.OptOut):
		return errNotOptOut
	}
	s.Push.Caching = true
	c.W.OK()
	return nil
}

// CLIENT GETREDIR

func getRedir(c *command.Ctx) error {
	c.W.Int(exec.SessionOf(c).Push.RedirectsTo())
	return nil
}

// CLIENT TRACKINGINFO

func trackingInfo(c *command.Ctx) error {
	s := exec.SessionOf(c)
	how := s.Push.Tracker
	flags, prefixes := trackingFlags(s, how), []string(nil)
	if how != nil {
		prefixes = how.Prefixes
	}
	c.W.Map(3)
	c.W.BulkString("flags")
	c.W.Set(len(flags))
	for _, f := range flags {
		c.W.BulkString(f)
	}
	c.W.BulkString("redirect")
	c.W.Int(s.Push.RedirectsTo())
	c.W.BulkString("prefixes")
	c.W.Array(len(prefixes))
	for _, p := range prefixes {
		c.W.BulkString(p)
	}
	return nil
}

// trackingFlags returns the flags that CLIENT TRACKINGINFO reports for s.
func trackingFlags(s *session.Session, how *tracking.Client) []string {
	if how == nil {
		return []string{"off"}
	}
	flags := []string{"on"}
	for _, f := range []struct {
		is   bool
		word string
	}{
		{how.Is(tracking.Broadcast), "bcast"},
		{how.Is(tracking.OptIn), "optin"},
		{how.Is(tracking.OptIn) && s.Push.Caching, "caching-yes"},
		{how.Is(tracking.OptOut), "optout"},
		{how.Is(tracking.OptOut) && s.Push.Caching, "caching-no"},
		{how.Is(tracking.NoLoop), "noloop"},
		{how.Broken.Load(), "broken_redirect"},
	} {
		if f.is {
			flags = append(flags, f.word)
		}
	}
	return flags
}
