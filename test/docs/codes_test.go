package docs

import (
	"testing"

	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/shell/warn"
)

// codes lists the codes of the shell's refusals and warnings, and of doctor's findings.
func codes(_ *testing.T, p *page) {
	p.printf("\nRefusals and warnings of the shell and findings of `doctor` have a code, which is printed in " +
		"brackets after the text.\nScripts should match the code, because any release may reword the text. " +
		"[JSON output](shell.md#json) includes the codes.\n[Errors](errors.md) have their own page.\n")
	p.table("Refusals", "code for [`--accept`](shell.md#refusals)", "meaning")
	for _, c := range warn.Codes() {
		if c.Refuses {
			p.row(c.Name, c.Description)
		}
	}
	p.table("Warnings", "code", "meaning")
	for _, c := range warn.Codes() {
		if !c.Refuses {
			p.row(c.Name, c.Description)
		}
	}
	p.table("Findings of doctor", "code", "meaning")
	for _, c := range ops.FindingCodes() {
		p.row(c.Code, c.Description)
	}
}
