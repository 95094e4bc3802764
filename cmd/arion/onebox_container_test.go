//go:build cgo && unix

package main

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestOneboxTakesFlagsThenVariablesThenDefaults(t *testing.T) {
	values := func(container bool, args ...string) string {
		flags := newOnebox().Flags()
		require.NoError(t, flags.Parse(args))
		require.NoError(t, applyOneboxFallbacks(flags, container))
		var all []string
		for _, fallback := range oneboxFallbacks {
			all = append(all, flags.Lookup(fallback.flag).Value.String())
		}
		return strings.Join(all, "|")
	}
	require.Equal(t, "|127.0.0.1||false|[temp]", values(false))
	require.Equal(t, "/data|0.0.0.0||false|[temp]", values(true))

	t.Setenv("ARION_ONEBOX_LISTEN", "127.0.0.1")
	t.Setenv("ARION_ONEBOX_ADVERTISE", "db")
	t.Setenv("ARION_ONEBOX_REMOTE_ADMIN", "true")
	t.Setenv("ARION_ONEBOX_TABLES", "a, b:4")
	require.Equal(t, "/data|127.0.0.1|db|true|[a,b:4]", values(true))
	require.Equal(t, "d|::|x|false|[c]",
		values(true, "--dir=d", "--listen=::", "--advertise=x", "--remote-admin=false", "--table=c"))

	t.Setenv("ARION_ONEBOX_REMOTE_ADMIN", "no")
	require.EqualError(t, applyOneboxFallbacks(newOnebox().Flags(), true),
		`ARION_ONEBOX_REMOTE_ADMIN must be true or false (got "no")`)
}

func TestOneboxHealthRefusesMistakes(t *testing.T) {
	for _, line := range []string{
		"onebox health arion", "onebox health http://arion", "onebox health --wait=-1s", "onebox helth",
		"--meta 127.0.0.1:1 onebox health 127.0.0.1:1", "onebox --meta-port 1 health 127.0.0.1:1",
	} {
		require.Equal(t, statusUsage, execute(strings.Fields(line)), line)
	}
}
