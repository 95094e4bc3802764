package cli

import (
	"bytes"
	"regexp"
	"time"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/internal/duration"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/shell/parse"
	"github.com/arionkv/arion/shell/render"
)

type sharedFlag struct {
	name, letter, text string
	value              bool // takes a value
}

// commonFlags are added to every verb. A verb's own flags take precedence: a common flag loses its shorthand
// if the verb uses that letter, and is omitted if the verb uses its name.
var commonFlags = []sharedFlag{
	{"output", "o", "table, wide, vertical, json, jsonl, csv, yaml or raw", true},
	{"quiet", "q", "no footer", false},
	{"timeout", "", "timeout for the command, such as 10s", true},
	{"table", "", "table to use instead of the current one", true},
	{"hex", "", "print keys and values as hex:…", false},
	{"b64", "", "print keys and values as b64:…", false},
	{"escape_all", "", "print every byte as \\xHH", false},
	{"raw", "", "print keys and values unescaped, except to a terminal", false},
	{"bytes", "", "print sizes in bytes, without units", false},
	{"trace", "", "log routing, connections, attempts and replies to standard error", false},
	{"columns", "", "columns to show, separated by commas; value.NAME is a member of a JSON value", true},
	{"sort", "", "column to sort by; -column for descending order", true},
	{"like", "", "show only rows with a cell that matches this regular expression", true},
}

// commonMark is the key of the annotation that marks a flag as one of commonFlags. The annotation is needed
// because a verb may define its own flag with the same name and a different meaning. The verb's own flag must
// not change the session's settings.
const commonMark = "common"

func addCommonFlags(flags *pflag.FlagSet, v *Verb) {
	if v.Changes {
		flags.Bool("yes", false, "do not ask for confirmation")
		DryRunFlag(flags)
	}
	if v.AnyReplica {
		flags.String("max_age", "", "let the nearest replica serve the read if its data is at most this old, such as 5s")
	}
	flags.StringArray("accept", nil, "continue despite the refusal or warning with this code; repeatable")
	flags.Lookup("accept").Annotations = map[string][]string{commonMark: nil}
	for _, f := range commonFlags {
		if flags.Lookup(f.name) != nil {
			continue
		}
		letter := f.letter
		if letter != "" && flags.ShorthandLookup(letter) != nil {
			letter = ""
		}
		if f.value {
			flags.StringP(f.name, letter, "", f.text)
		} else {
			flags.BoolP(f.name, letter, false, f.text)
		}
		flags.Lookup(f.name).Annotations = map[string][]string{commonMark: nil}
	}
}

// override applies the common flags to the session for the duration of one invocation. It returns a function
// that restores the previous settings.
//
// The caller must call that function even if override returns an error.
func (i *Invocation) override(flags *pflag.FlagSet) (restore func(), err error) {
	s := i.Session
	printer, table, timeout, connected := s.Printer, s.Table, s.Timeout, s.Client != nil
	tableText, hasTable := commonFlag(flags, "table")
	timeoutText, hasTimeout := commonFlag(flags, "timeout")
	if f := flags.Lookup("timeout_ms"); f != nil && f.Changed { // the Pegasus shell's scans use this name
		timeoutText, hasTimeout = parse.Text(f.Value.String()), true
	}
	traced := commonSwitch(flags, "trace")
	restore = func() { // restore only what a flag changed, because use and cc change the session permanently
		s.Printer = printer
		if hasTable {
			s.Table = table
		}
		if hasTimeout {
			s.Timeout = timeout
			if !connected {
				s.Close() // a client opened by this command would keep the temporary timeout
			}
		}
		if traced {
			s.trace.to(nil)
		}
	}
	changed := *printer
	if err := applyOutputFlags(&changed, flags); err != nil {
		return restore, err
	}
	s.Printer = &changed
	if hasTable {
		s.Table = tableText
	}
	if hasTimeout {
		s.Timeout, err = ParseDuration(timeoutText)
	}
	if traced {
		s.trace.to(&changed)
	}
	return restore, err
}

// commonFlag returns the value of the named flag from commonFlags, and whether the user specified it. The
// boolean is false if the verb defines its own flag with that name.
func commonFlag(flags *pflag.FlagSet, name string) (text string, given bool) {
	f := flags.Lookup(name)
	_, common := f.Annotations[commonMark]
	if !common {
		return "", false
	}
	return parse.Text(f.Value.String()), f.Changed
}

func commonSwitch(flags *pflag.FlagSet, name string) bool {
	text, given := commonFlag(flags, name)
	return given && text == "true"
}

// applyOutputFlags applies the output flags to p, a copy of the session's printer. If several byte encodings
// are given, --escape_all overrides --b64, which overrides --hex. Column names cannot be validated yet,
// because a verb declares its columns only when it opens its result.
func applyOutputFlags(p *render.Printer, flags *pflag.FlagSet) (err error) {
	if text, ok := commonFlag(flags, "output"); ok {
		if p.Format, err = render.ParseFormat(text); err != nil {
			return Usagef(err.Error())
		}
	}
	if on, _ := flags.GetBool("json"); on {
		p.Format = render.JSON
	}
	if commonSwitch(flags, "raw") && p.Screen == nil { // a terminal would interpret control bytes
		p.Bytes = render.Raw
	}
	for _, form := range []render.ByteForm{render.Hex, render.Base64, render.EscapeAll} {
		if commonSwitch(flags, string(form)) {
			p.Bytes = form
		}
	}
	p.View.Effect = new(render.Effect)
	p.Quiet = commonSwitch(flags, "quiet") || p.Quiet
	p.Exact = commonSwitch(flags, "bytes") || p.Exact
	if text, ok := commonFlag(flags, "columns"); ok {
		p.View.Columns = render.SplitColumns(text)
	}
	if text, ok := commonFlag(flags, "sort"); ok {
		p.View.Sort = text
	}
	if text, ok := commonFlag(flags, "like"); ok {
		if p.View.Like, err = regexp.Compile(text); err != nil {
			return Usagef("--like: " + err.Error())
		}
	}
	return nil
}

// ParseDuration parses a duration such as 500ms, 2s or 1m. A plain number means milliseconds, as in the
// Pegasus shell. Zero is rejected.
func ParseDuration(text string) (time.Duration, error) {
	d, err := parseDurationOrZero(text)
	if err == nil && d == 0 {
		return 0, Usagef(Quoted(text) + " is not a duration above zero; use a form such as 500ms, 10s or 1m")
	}
	return d, err
}

func parseDurationOrZero(text string) (time.Duration, error) {
	d, err := duration.Parse(text)
	if err != nil {
		d, err = time.ParseDuration(text + "ms")
	}
	if err != nil || d < 0 {
		return 0, Usagef(Quoted(text) + " is not a duration; use a form such as 500ms, 10s or 1m")
	}
	return d, nil
}

// RefuseEmpty returns a usage error if any of the flags was given an empty value, which usually comes from an
// unset variable.
func (c *Run) RefuseEmpty(flags ...string) error {
	for _, name := range flags {
		if c.Flags.Changed(name) && c.FlagText(name) == "" {
			return Usagef("--" + name + " is empty: give it a value, or leave it out")
		}
	}
	return nil
}

// ConfiningKey returns the bytes of a flag that confines a command to a key or prefix, or nil if it is not given. An
// empty value in any form, such as from an unset variable, is a usage error, because it would confine nothing.
func (c *Run) ConfiningKey(flag string) ([]byte, error) {
	key, err := c.FlagBytes(flag)
	if err == nil && len(key) == 0 && c.Flags.Changed(flag) {
		return nil, Usagef("--" + flag + " is empty: give it a value or omit it")
	}
	return key, err
}

// JSONFlag adds -j, the Pegasus shell's flag for JSON output.
func JSONFlag(f *pflag.FlagSet) { f.BoolP("json", "j", false, "the same as -o json") }

// Matcher returns a function that tests bytes against the pattern locally, without a server. The kind parameter
// is the match type as written in flags: "exact", "anywhere", "prefix" or "postfix". For any other match type,
// Matcher returns nil.
func Matcher(kind string, pattern []byte) func([]byte) bool {
	if kind == "exact" {
		return func(b []byte) bool { return bytes.Equal(b, pattern) }
	}
	places := map[string]kv.Match{"anywhere": kv.MatchAnywhere, "prefix": kv.MatchPrefix, "postfix": kv.MatchSuffix}
	if place, ok := places[kind]; ok {
		return kv.Filter{Match: place, Pattern: pattern}.Passes
	}
	return nil
}
