package cli

import (
	"regexp"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/internal/plural"
)

// Warnings normally do not stop a command, because correct commands can get warnings too. In a script,
// however, nobody sees them. In strict mode, a verb therefore collects its warnings before its first write,
// and continues only if all of them are accepted with --accept.

// StrictFlags adds the flags of a verb that calls Run.CheckStrict.
func StrictFlags(f *pflag.FlagSet) {
	f.Bool("strict", false, "change nothing if there is a warning; default: ARION_STRICT, or the profile")
	f.StringArray("accept", nil, "with --strict: continue despite warnings that contain this text; repeatable")
}

// Strictness reports whether the session is in strict mode, in which a warning stops a command. A command's own
// --strict flag overrides this setting. The second result names the source of the setting, such as a profile.
func (s *Session) Strictness() (on bool, origin string) {
	switch {
	case s.Strict != nil:
		return *s.Strict, s.Origins["strict"]
	case s.Profile != nil && s.Profile.Strict:
		return true, "profile " + s.Profile.Name
	}
	return false, "default"
}

// IsStrict reports whether this command runs in strict mode, in which a warning stops it.
func (c *Run) IsStrict() bool {
	c.FlagList("accept") // mark --accept as used, because a script may run both with and without strict mode
	if c.Flags.Changed("strict") {
		return c.FlagOn("strict")
	}
	on, _ := c.Session.Strictness()
	return on
}

// CheckStrict returns a Refusal if the command runs in strict mode and has a warning that no --accept flag
// matches. It checks the warnings that have already been printed, and the unprinted warnings passed as the
// argument. If it returns nil, the caller must still print the unprinted warnings.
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
		Try:   "correct the command, or to run it unchanged, add " + flags + "; --strict=false accepts all warnings",
	}
}

var (
	// placeOfWarning matches the file name and line number at the start of a warning.
	placeOfWarning = regexp.MustCompile(`^([^;]*?: )??line \d+( and \d+ more)?: `)
	// detailsOfWarning matches the end of a warning, starting at its first example or advice.
	detailsOfWarning = regexp.MustCompile(`(?s)(; |(, because|:) line \d).*`)
)

// acceptFlag returns an --accept flag that matches warning. It omits line numbers and examples, so that the
// flag also works for other input files. The quoting is valid both in a POSIX shell and at the prompt.
func acceptFlag(warning string) string {
	text := detailsOfWarning.ReplaceAllString(placeOfWarning.ReplaceAllString(warning, ""), "")
	return "--accept '" + strings.ReplaceAll(text, "'", `'\''`) + "'"
}
