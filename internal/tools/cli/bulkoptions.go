package cli

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"sigrun/internal/config"
	"sigrun/internal/net/client"
	"sigrun/internal/tools/shared/bulk"
	"sigrun/internal/tools/shared/gateway"
)

// The options of bulk operations. They are parsed strictly, unlike valkey-cli's, because a typo could delete data.
const (
	bulkSwitches     = "--delete --no-ttl --all --replace --dry-run --yes"
	bulkValueOptions = "--expire --export --import --prefix --folder --separator --type --min-memory"
	bulkOptions      = bulkSwitches + " " + bulkValueOptions
)

func addBulkOptions(table map[string]option) {
	for name := range strings.FieldsSeq(bulkSwitches) {
		table[name] = option{}
	}
	for name := range strings.FieldsSeq(bulkValueOptions) {
		table[name] = option{hasValue: true}
	}
}

// checkStrictly rejects what the other modes tolerate for compatibility with valkey-cli.
func (o *options) checkStrictly() error {
	seen := map[string]bool{}
	for _, option := range o.withValues {
		name, value := option[0], option[1]
		switch {
		case seen[name]:
			return fmt.Errorf("%s can be given only once", name)
		case value == "", strings.HasPrefix(value, "--"): // an unset shell variable, with quotes or without
			return fmt.Errorf("%s needs a value", name)
		}
		seen[name] = true
	}
	for _, m := range modeTable() {
		if m.options != bulkOptions && o.has(strings.Fields(m.options)...) {
			return fmt.Errorf("a bulk operation cannot be combined with %s", m.options)
		}
	}
	if err := new(client.Flags).SetURL(o.given["-u"]); o.has("-u") && err != nil {
		return fmt.Errorf("-u: %w", err)
	}
	return nil
}

// bulkAction returns the option that names the operation.
func (o *options) bulkAction() (string, error) {
	actions := []string{"--delete", "--expire", "--export", "--import"}
	actions = slices.DeleteFunc(actions, func(name string) bool { return !o.has(name) })
	switch {
	case len(actions) != 1:
		return "", errors.New("these options need exactly one of --delete, --expire, --export and --import")
	case len(o.command) > 0:
		return "", fmt.Errorf("unexpected argument %q; select keys with --prefix or a quoted --pattern", o.command[0])
	case o.has("--replace") && !o.has("--import"):
		return "", errors.New("--replace works only with --import")
	}
	return actions[0], nil
}

func (o *options) bulkSelection() (s bulk.Selection, err error) {
	s.Prefix = gateway.Bytes(o.given["--prefix"])
	s.Folder = gateway.Bytes(o.given["--folder"])
	s.Separator = gateway.Bytes(cmp.Or(o.given["--separator"], ":"))
	s.Match = gateway.Bytes(o.modes.Pattern)
	s.Type = o.given["--type"]
	s.NoTTL = o.has("--no-ttl")
	s.All = o.has("--all", "--import")

	size, isSize := config.ParseSize(o.given["--min-memory"])
	s.MinMemory = int64(min(size, math.MaxInt64))
	_, badDB := strconv.Atoi(o.given["-n"])
	hasBlankPattern := o.has("--pattern", "--quoted-pattern") && strings.Trim(o.modes.Pattern, "*") == ""
	switch {
	case o.has("--min-memory") && (!isSize || size == 0):
		return s, errors.New("--min-memory needs a size, such as 100kb")
	case o.has("-n") && badDB != nil:
		return s, errors.New("-n needs a database number")
	case hasBlankPattern:
		return s, errors.New("the pattern is empty or matches every key; use --all instead if you mean that")
	}
	err = s.Validate()
	if errors.Is(err, bulk.ErrEverything) {
		return s, fmt.Errorf("%w; add --prefix or another filter, or --all", err)
	}
	return s, err
}
