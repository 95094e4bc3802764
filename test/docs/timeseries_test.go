package docs

import (
	"io"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/shell/command"
	"github.com/arionkv/arion/shell/render"
	"github.com/arionkv/arion/shell/repl"
	"github.com/arionkv/arion/test/cluster"
)

// tableExchange is like exchange, but its prompt may name any table.
var tableExchange = regexp.MustCompile("(?m)^arion/(\\w+)> (.*)\n((?:[^a`].*\n)*)")

// The guide runs in virtual time, so that its dates stay in the future. It omits the output of some commands.
func TestTimeSeriesGuide(t *testing.T) {
	examples := tableExchange.FindAllStringSubmatch(read(t, root+"docs/guides/time-series.md"), -1)
	require.NotEmpty(t, examples)
	cluster.Virtual(t, cluster.Options{Log: io.Discard}, func(t *testing.T, c *cluster.Cluster) {
		var out strings.Builder
		s := &command.Session{
			Metas: c.Metas(), ClientOptions: c.ClientOptions(), Table: "temp", Timeout: command.DefaultTimeout,
			Printer: &render.Printer{Out: &out, Err: &out, Format: render.Table, Quiet: true},
		}
		s.Printer.Screen = func() (int, int) { return 200, 50 } // the page shows a terminal
		defer s.Close()
		for _, example := range examples {
			table := example[1]
			line := example[2]
			shown := example[3]
			require.Equal(t, table, s.Table, line)
			out.Reset()
			status := repl.Script(t.Context(), s, repl.Options{Name: "guide"}, strings.NewReader(line))
			require.Zero(t, status, "%s: %s", line, &out)
			if shown != "" {
				assert.Equal(t, shown, out.String(), line)
			}
		}
		ttl, err := c.Connect().Table("readings").TTL(t.Context(), []byte("sensor:7"), []byte("profile"))
		require.NoError(t, err)
		require.Equal(t, client.NoTTL, ttl, "the repaired profile is still permanent")
	})
}

// TestInterfacesAgree also runs these cases of computed updates, expiries and times.
func init() { agreementCases = append(agreementCases, timeSeriesCases...) }

var timeSeriesCases = []agreementCase{
	updateCase("b = $value.a", `{"a":1.50}`, `{"a":1.50,"b":1.50}`),
	updateCase("b = (a + 1 - 2) * 2 / 3", `{"a":2}`, `{"a":2,"b":0.6666666666666667}`),
	updateCase("b = 1, c = missing + 1", `{"a":2}`, `{"a":2}`),
	updateCase("a = max(a, b), b = min(b, missing)", `{"a":1,"b":2}`, `{"a":2,"b":2}`),
	updateCase(`day = time(at, "day")`, `{"at":"2031-03-02T00:30+01:00"}`,
		`{"at":"2031-03-02T00:30+01:00","day":"2031-03-01T00:00:00.000000000Z"}`),
	updateCase("b = 1, c = 1 / a", `{"a":0}`, `{"a":0}`),
	updateCase("b = 1, c = a +", `{"a":0}`, `{"a":0}`),
	{Op: "update", Expression: "$expires = time(at) + 1d", before: records{"k": `{"at":"2020-01-01"}`}},
	deleteCase(`$expires is null and a = "x"`, "text"),
	{
		Op: "delete", Expression: `at < "2031-03-02T10:00:00Z"`,
		before: records{"early": `{"at":"2031-03-02T10:30+01:00"}`, "late": `{"at":"2031-03-02T10:00:00.5Z"}`},
		after:  records{"late": `{"at":"2031-03-02T10:00:00.5Z"}`},
	},
}
