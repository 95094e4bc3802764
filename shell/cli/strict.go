package cli

import (
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/internal/plural"
	"github.com/arionkv/arion/shell/warn"
)

// A verb collects its refusals and warnings before its first write. A refusal stops the command in every mode, and a
// warning stops it only in strict mode. --accept overrides both.

// StrictFlags adds the flags of a verb that calls Run.CheckStrict. Every verb has --accept.
func StrictFlags(f *pflag.FlagSet) {
	f.Bool("strict", false, "change nothing if there is a warning; default: ARION_STRICT, or the profile")
}

// checkAccept validates the values of --accept. An unknown code is not an error, because a later release may no longer
// need a code that a script accepts.
func (c *Run) checkAccept() error {
	for _, name := range c.FlagList("accept") {
		if strings.TrimSpace(name) == "" {
			return Usagef("--accept is empty; give it the code of a refusal or warning")
		}
		if code, _, _ := strings.Cut(name, ":"); !warn.IsCode(code) {
			c.Note("--accept " + Quoted(name) + " accepts nothing, because there is no such code")
		}
	}
	return nil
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
	if c.Flags.Changed("strict") {
		return c.FlagOn("strict")
	}
	on, _ := c.Session.Strictness()
	return on
}

// Accepts reports whether --accept names the code.
func (c *Run) Accepts(code warn.Code) bool { return slices.Contains(c.FlagList("accept"), code.Name) }

// isAccepted reports whether --accept names the code of w, either alone or with the field of w.
func (c *Run) isAccepted(w warn.Warning) bool {
	return slices.ContainsFunc(c.FlagList("accept"), func(name string) bool {
		return name == w.Code || name == w.Acceptance()
	})
}

// CheckStrict returns a Refusal if the command has a refusal or, in strict mode, a warning whose code is not named by
// --accept. It checks the warnings that have already been printed, and the unprinted ones passed as the argument. If it
// returns nil, the caller must still print the unprinted warnings.
func (c *Run) CheckStrict(pending []warn.Warning) error {
	strict := c.IsStrict()
	stopping := slices.DeleteFunc(slices.Concat(c.warned.list(), pending), func(w warn.Warning) bool {
		stops := w.Refuses() || strict
		return !stops || c.isAccepted(w)
	})
	if len(stopping) == 0 {
		return nil
	}
	cause := stopping[max(0, slices.IndexFunc(stopping, warn.Warning.Refuses))]
	c.PrintWarnings(slices.DeleteFunc(slices.Clone(pending), func(w warn.Warning) bool { return w == cause })...)
	refusal := c.refusal(cause, stopping)
	if !cause.Refuses() {
		count := plural.Count(len(stopping), "warning")
		refusal.What = c.Verb + ": strict mode stops at " + count + ", so nothing was changed"
		refusal.Try += "; --strict=false accepts all warnings"
	}
	return refusal
}

// Refuse returns a Refusal unless --accept names each mistake. Unlike CheckStrict, it ignores strict mode.
func (c *Run) Refuse(mistakes ...warn.Warning) error {
	stopping := slices.DeleteFunc(mistakes, c.isAccepted)
	if len(stopping) == 0 {
		return nil
	}
	return c.refusal(stopping[0], stopping)
}

// refusal returns the error for a command that the given warnings have stopped. It shows the text of cause.
func (c *Run) refusal(cause warn.Warning, stopping []warn.Warning) *Refusal {
	codes := slices.Compact(slices.Sorted(slices.Values(warn.CodesOf(stopping))))
	accept := slices.Compact(slices.Sorted(slices.Values(Mapped(stopping, func(w warn.Warning) string {
		if AsWord(w.Acceptance()) == w.Acceptance() {
			return w.Acceptance()
		}
		if strings.ContainsAny(w.Field, `'\`) { // no quoting suits both bash and the prompt
			return w.Code
		}
		return "'" + w.Acceptance() + "'"
	}))))
	return &Refusal{
		Code:  "NOT_CONFIRMED",
		What:  c.Verb + ": refused, so nothing was changed",
		Cause: cause.String(),
		Try:   "correct the command, or to run it unchanged, add --accept " + strings.Join(accept, " --accept "),

		warningCodes: codes,
	}
}
