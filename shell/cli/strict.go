package cli

import (
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/internal/plural"
	"github.com/arionkv/arion/shell/warn"
)

// Warnings normally do not stop a command, because correct commands can get warnings too. In a script,
// however, nobody sees them. In strict mode, a verb therefore collects its warnings before its first write,
// and continues only if all of them are accepted with --accept.

// StrictFlags adds the flags of a verb that calls Run.CheckStrict.
func StrictFlags(f *pflag.FlagSet) {
	f.Bool("strict", false, "change nothing if there is a warning; default: ARION_STRICT, or the profile")
	f.StringArray("accept", nil, "with --strict: continue despite the warnings with this code; repeatable")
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

// CheckStrict returns a Refusal if the command has a warning that refuses it, or that stops it in strict mode, and
// no --accept flag names that warning's code. It checks the warnings that have already been printed, and the unprinted
// warnings passed as the argument. If it returns nil, the caller must still print the unprinted warnings.
func (c *Run) CheckStrict(pending []warn.Warning) error {
	strict, accepted := c.IsStrict(), c.FlagList("accept")
	if slices.ContainsFunc(accepted, func(text string) bool { return strings.TrimSpace(text) == "" }) {
		return Usagef("--accept is empty; give it the code of a warning")
	}
	stopping := slices.DeleteFunc(slices.Concat(c.warned.list(), pending), func(w warn.Warning) bool {
		stops := w.Refuses() || (strict && w.Stops())
		return !stops || slices.Contains(accepted, w.Code)
	})
	if len(stopping) == 0 {
		return nil
	}
	cause := stopping[max(0, slices.IndexFunc(stopping, warn.Warning.Refuses))]
	c.PrintWarnings(slices.DeleteFunc(slices.Clone(pending), func(w warn.Warning) bool { return w == cause })...)
	codes := slices.Compact(slices.Sorted(slices.Values(warn.CodesOf(stopping))))
	refusal := &Refusal{
		Code:  "NOT_CONFIRMED",
		What:  c.Verb + ": refused, so nothing was changed",
		Cause: cause.String(),
		Try:   "correct the command, or to run it unchanged, add --accept " + strings.Join(codes, " --accept "),

		warningCodes: codes,
	}
	if !cause.Refuses() {
		refusal.What = c.Verb + ": strict mode stops at " + plural.Count(len(stopping), "warning") + ", so nothing was changed"
		refusal.Try += "; --strict=false accepts all warnings"
	}
	return refusal
}
