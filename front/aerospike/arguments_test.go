package aerospike

import (
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// withArgument gives a command an argument, in place of any of that name.
func withArgument(command, argument string) string {
	name, _, _ := strings.Cut(argument, "=")
	return regexp.MustCompile(`\b`+name+"=[^;]*").ReplaceAllString(command, "") + ";" + argument
}

func TestDoubtfulArgumentsDeleteNothing(t *testing.T) {
	s, c := alone(t)
	s.register()
	s.createIndex()
	all := c.fill(3)
	modules, indexes := c.ask("udf-list"), c.ask("sindex-list")
	for code, commands := range map[string][]string{
		"4": {
			"truncate:namespace=t", "truncate:namespace=t;set=", "truncate:namespace=t;set", "truncate:namespace=t;sets=s",
			"truncate:namespace=t;Set=s", "truncate:namespace=t; set=s", "truncate:namespace=t;set=s;old", "truncate:namespace=t;set=x;set=s",
			"truncate:namespace=t;set=" + strings.Repeat("s", 64), "truncate/t", "truncate/t/s", "truncate:ns=u;namespace=t;set=s",
			"truncate:namespace=t;set=s;lut=", "truncate:namespace=t;set=s;lut=0", "truncate:namespace=t;set=s;lut=1700000000",
			"truncate:namespace=t;set=s;ltu=1500000000000000000", "truncate:namespace=t;set=s;=1500000000000000000",
			"truncate-namespace:namespace=t;set=x", "truncate-namespace:namespace=t;set=", "truncate-namespace:namespace=t;sets=x",
			"truncate-namespace:namespace=t;lut=0", "truncate-namespace/t/x",
			"sindex-delete:namespace=t", "sindex-delete:namespace=t;indexname=", "sindex-delete:namespace=t;index=by_n",
			"udf-remove", "udf-remove:filename=", "udf-remove:file=m.lua",
			"udf-put:filename=m.lua", "udf-put:filename=m.lua;content=", "udf-put:filename=m.lua;content=LS0=;content-len=400",
			"query-abort", "query-abort:id=", "query-abort:id=all", "query-abort-all:id=1",
		},
		"20": {
			"truncate", "truncate:set=s", "truncate:namespace=;set=s", "truncate-namespace", "truncate-namespace:namespace=",
			"truncate-namespace:namespace=" + strings.Repeat("t", 32), "sindex-delete:indexname=by_n", "sindex-create:indexname=i;bin=n;type=string",
		},
	} {
		for _, command := range commands {
			assert.Regexp(t, "^ERROR:"+code+":", c.ask(command), command)
		}
	}
	require.ElementsMatch(t, all, c.numbers(scan("")))
	require.Equal(t, modules, c.ask("udf-list"))
	require.Equal(t, indexes, c.ask("sindex-list"))
}
