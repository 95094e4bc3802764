package docs

import (
	"regexp"
	"strings"
	"testing"

	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/shell/warn"
)

var formatVerb = regexp.MustCompile(`%[#.\d\[\]]*[a-z]`)

// codes lists the codes of the shell's warnings and of doctor's findings.
func codes(_ *testing.T, p *page) {
	p.printf("\nEvery warning of the shell and every finding of `doctor` has a code, which is printed in brackets " +
		"after its text.\nScripts should match the code, because any release may reword the text. " +
		"[JSON output](shell.md#json) includes the codes.\n[Errors](errors.md) have their own page.\n")
	p.table("Warnings that stop strict mode", "code for [`--accept`](strict.md#letting-a-right-command-pass)", "message")
	for _, c := range warn.Codes() {
		if c.Stops {
			cause, _, _ := strings.Cut(c.Description, "; ")
			p.row(c.Name, escaped(formatVerb.ReplaceAllString(cause, "…")))
		}
	}
	p.table("Other warnings", "code", "meaning")
	for _, c := range warn.Codes() {
		if !c.Stops {
			p.row(c.Name, c.Description)
		}
	}
	p.table("Findings of doctor", "code", "meaning")
	for _, c := range ops.FindingCodes() {
		p.row(c.Code, c.Description)
	}
}
