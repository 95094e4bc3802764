package transfer

import (
	"github.com/arionkv/arion/internal/plural"
	"github.com/arionkv/arion/shell/render"
	"github.com/arionkv/arion/shell/warn"
)

// csvCells encodes the cells of an exported CSV file, and counts the cells that need a warning.
type csvCells struct {
	plain             bool // write cells without escapes
	escaped, formulas int64
}

// WithoutEscapes makes a CSV writer write all cells unescaped. Call it before the first write. It has no
// effect on other writers.
func WithoutEscapes(w Writer) {
	if cells, ok := w.(interface{ dropEscapes() }); ok {
		cells.dropEscapes()
	}
}

// WarningsOf returns a writer's warnings about data that it has changed or omitted.
func WarningsOf(w Writer) []warn.Warning {
	if warner, ok := w.(interface{ Warnings() []warn.Warning }); ok {
		return warner.Warnings()
	}
	return nil
}

func (c *csvCells) dropEscapes() { c.plain = true }

func (c *csvCells) csvText(b []byte) string {
	if c.plain {
		text := string(b)
		if render.MayBeFormula(text) {
			c.formulas++
		}
		return text
	}
	text := render.CSVField(b)
	if text != string(b) {
		c.escaped++
	}
	return text
}

// Warnings reports how many cells were escaped or, without escapes, how many a spreadsheet might evaluate as
// formulas.
func (c *csvCells) Warnings() []warn.Warning {
	switch {
	case c.escaped > 0:
		return []warn.Warning{warn.EscapesWritten.Newf(
			`escapes such as \\, \n or \x2B were written in %s, and only import decodes them; `+
				"--no_escapes writes plain CSV for other programs", plural.Count(c.escaped, "cell"))}
	case c.formulas > 0:
		return []warn.Warning{warn.FormulaExported.Newf(
			"a spreadsheet may run a formula in %s; an export to .xlsx keeps such text safe",
			plural.Count(c.formulas, "cell"))}
	}
	return nil
}
