package cli

import (
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/internal/plural"
)

// A warning does not stop a command, because right commands get warnings too. But nobody reads those of a script. In
// strict mode, a verb therefore collects its warnings before its first write, and goes on only if all are accepted.

// StrictFlags adds the flags of a verb that calls Run.CheckStrict.
func StrictFlags(f *pflag.FlagSet) {
	f.Bool("strict", false, "change nothing if there is a warning; default: ARION_STRICT, or the profile")
	f.StringArray("accept", nil, "with --strict: continue despite warnings that contain this text; repeatable")
}

// Strictness reports whether commands without a --strict of their own are strict, and where that setting comes from.
func (s *Session) Strictness() (on bool, origin string) {
	switch {
	case s.Strict != nil:
		return *s.Strict, s.Origins["strict"]
	case s.Profile != nil && s.Profile.Strict:
		return true, "profile " + s.Profile.Name
	}
	return false, "default"
}

// IsStrict reports whether a warning stops this command.
func (c *Run) IsStrict() bool {
	c.FlagList("accept") // marks it as used, since a script may run both with and without strict mode
	if c.Flags.Changed("strict") {
		return c.FlagOn("strict")
	}
	on, _ := c.Session.Strictness()
	return on
}

// CheckStrict refuses a strict command that has a warning which is not accepted. It judges the warnings that the
// command has printed, and the pending ones. If it returns nil, the caller still has to print the latter.
func (c *Run) CheckStrict(pending []string) error {
	if !c.IsStrict() {
		return nil
	}
	accepted := c.FlagList("accept")
	if slices.ContainsFunc(accepted, func(text string) bool { return strings.TrimSpace(text) == "" }) {
		return Usagef("--accept is empty, and would accept every warning; give it part of a warning's text")
	}
	stopping := slices.DeleteFunc(slices.Concat(c.warned.list(), pending), func(warning string) bool {
		return slices.ContainsFunc(accepted, func(text string) bool { return strings.Contains(warning, text) })
	})
	if len(stopping) == 0 {
		return nil
	}
	cause := stopping[0]
	c.PrintWarnings(slices.DeleteFunc(slices.Clone(pending), func(warning string) bool { return warning == cause }))
	flags := strings.Join(slices.Compact(Mapped(stopping, acceptFlag)), " ")
	return &Refusal{
		Code:  "NOT_CONFIRMED",
		What:  c.Verb + ": strict mode stops at " + plural.Count(len(stopping), "warning") + ", so nothing was changed",
		Cause: cause,
		Try:   "correct the command or, if it is right, add " + flags + "; --strict=false accepts all warnings",
	}
}

var (
	// placeOfWarning matches the file and line with which a warning may begin.
	placeOfWarning = regexp.MustCompile(`^([^;]*?: )??line \d+( and \d+ more)?: `)
	// detailsOfWarning matches an example or advice, and all that follows it.
	detailsOfWarning = regexp.MustCompile(`(?s)(; |(, because|:) line \d).*`)
)

// acceptFlag returns the flag that accepts a warning, also if tomorrow's file has it in another line. Its quotes suit
// both a POSIX shell and the prompt.
func acceptFlag(warning string) string {
	text := detailsOfWarning.ReplaceAllString(placeOfWarning.ReplaceAllString(warning, ""), "")
	return "--accept '" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}
