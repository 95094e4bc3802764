package aerospike

import (
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/idl/aerospike"
)

func TestLimitsOfAModule(t *testing.T) {
	takes := func(file, kind string, size int) bool {
		_, _, err := moduleOf(&question{keys: map[string]string{"filename": file, "udf-type": kind, "content": encoded(strings.Repeat(" ", size))}})
		return err == nil
	}
	require.True(t, takes("a.lua", "lua", 256<<10))
	require.True(t, takes("dir/a-b_$.v2.lua", "0", 1))
	require.True(t, takes(strings.Repeat("a", 121)+".lua", "", 1))
	for _, file := range []string{".lua", "/a.lua", "a.lua\n", "a.so", "a=b.lua", "a\t.lua", strings.Repeat("a", 122) + ".lua"} {
		require.False(t, takes(file, "", 1), file)
	}
}

// A module runs with the rights of whoever calls it, on any namespace.
func TestModulesNeedARightOnTheWholeCluster(t *testing.T) {
	s, _ := alone(t)
	fay := s.dial("fay")
	for _, step := range [][2]string{{"t", "^ERROR:81:"}, {"*", "^ok$"}} {
		require.NoError(t, s.changeRules(acl.Change{Do: acl.DoGrant, User: "fay", Role: "udf-admin", Tables: step[0]}))
		require.Regexp(t, step[1], fay.ask("udf-remove:filename=m.lua"))
		require.Regexp(t, step[1], fay.ask("udf-put:filename=m.lua;content="+encoded("--")))
	}
}

func TestReplacedModuleIsInForceAtOnce(t *testing.T) {
	_, c := alone(t)
	for version := range 2 {
		require.Equal(t, "ok", c.ask("udf-put:filename=m.lua;content="+encoded(fmt.Sprintf("function f() return %d end", version))))
		require.Contains(t, c.ask("udf-put:filename=m.lua;content="+encoded("function")), "compile_error")
		require.Equal(t, version, number(c.call(about("s", 1).calling("f"))))
	}
	require.Equal(t, "ok", c.ask("udf-remove:filename=m.lua"))
	c.expect(aerospike.FunctionFailed, about("s", 1).calling("f"))
}

func TestModuleIsAcknowledgedWhenAllServersHaveIt(t *testing.T) {
	node, _ := alone(t)
	for lag, want := range map[time.Duration]time.Duration{0: 0, 5 * lookAgain: 5 * lookAgain, time.Hour: spreadTimeout} {
		withPeers(t, func(t *testing.T, p *fakePeers) {
			p.o.Gate, p.o.Router, p.o.Inventory, p.o.Modules, p.o.PutModule, p.o.Refresh = node.Gate, node.Router, node.Inventory, node.o.Modules, node.putModule, func() {}
			var prompted atomic.Bool
			began := time.Now()
			p.restart("1", func(command string) string { // the other peer is dead, and not waited for
				if prompted.CompareAndSwap(false, command == refreshCatalog) || time.Since(began) < lag {
					return hashOf("old")
				}
				return hashOf("new")
			})
			require.Equal(t, "ok", (&session{front: p.Front}).storeModule("m.lua", "new"))
			require.Equal(t, want, time.Since(began))
		})
	}
}
