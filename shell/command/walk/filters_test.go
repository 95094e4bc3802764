package walk

import (
	"testing"

	"github.com/spf13/pflag"
	"github.com/stretchr/testify/assert"
)

// clear_data wipes the whole table if none of scopeFlags is given.
func TestEveryFilterFlagIsInTheScope(t *testing.T) {
	flags := pflag.NewFlagSet("", pflag.ContinueOnError)
	TableFilterFlags(flags)
	flags.VisitAll(func(f *pflag.Flag) { assert.Contains(t, ScopeFlags, f.Name) })
}
