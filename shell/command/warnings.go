package command

import (
	"encoding/json"
	"fmt"

	"github.com/arionkv/arion/shell/render"
)

// doneWithWarnings is done for work that has left something out or has guessed. In JSON the warnings
// are a member of the result.
func (c *verbRun) doneWithWarnings(s render.Summary, warnings []string) error {
	if f := c.session.Printer.Format; len(warnings) > 0 && (f == render.JSON || f == render.JSONL && c.result == nil) {
		s.Fields = append(s.Fields, render.Field{Name: "warnings", Value: warnings})
		return c.done(s)
	}
	err := c.done(s)
	c.printWarnings(warnings)
	return err
}

// printWarnings writes to standard error, even with --quiet.
func (c *verbRun) printWarnings(warnings []string) {
	for _, text := range warnings {
		line := []byte("warning: " + render.SafeText(text))
		if c.session.Printer.Format == render.JSONL { // its standard error has only objects
			line, _ = json.Marshal(map[string]string{"warning": text}) // a string always encodes
			line = render.AppendSafeJSON(nil, line)
		}
		_, _ = fmt.Fprintf(c.session.Printer.Err, "%s\n", line)
	}
}
