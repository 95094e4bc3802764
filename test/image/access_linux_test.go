package image

import (
	"fmt"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/auth/needs"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/test/calls"
	"github.com/arionkv/arion/test/wire"
)

// advice is part of every refusal that has a text.
const advice = "--remote-admin"

// httpChange is a request that administers.
type httpChange struct{ method, portAndPath, body string }

var httpChanges = []httpChange{
	{"PUT", "34801/api/v1/tables/by_http", "{}"},
	{"PUT", "34801/api/v1/tables/by_http/indexes/i", `{"paths":["n"]}`},
	{"DELETE", "34801/api/v1/tables/by_http/indexes/i", ""},
	{"DELETE", "34801/api/v1/tables/by_http?confirm=by_http", ""},
	{"POST", "34601/api/v1/run", `{"line":"table create by_console"}`},
	{"POST", "34801/api/v1/run", `{"line":"set a b c","table":"temp"}`},
	{"POST", "34601/meta/app/usage_scenario", `{"app_name":"temp","scenario":"normal"}`},
	{"POST", "34601/meta/app/start_compaction", `{"app_name":"temp"}`},
	{"GET", "34601/updateConfig?log.level=info", ""},
	{"GET", "34801/updateConfig?log.level=info", ""},
}

// send returns the body of the answer, followed by its status.
func (c httpChange) send(t *testing.T, host string, headers ...string) string {
	curl := []string{"curl", "-sS", "-w", " %{http_code}", "-X", c.method, "http://" + host + ":" + c.portAndPath}
	if c.body != "" {
		curl = append(curl, "--json", c.body)
	}
	for _, header := range headers {
		curl = append(curl, "-H", header)
	}
	return run(t, curl...)
}

// requireAdministration tries each protocol that can administer.
func requireAdministration(t *testing.T, host string, allowed bool) {
	for _, change := range httpChanges {
		answer := change.send(t, host)
		if allowed {
			assert.Regexp(t, ` 20\d$`, answer, change)
			assert.NotRegexp(t, `"exit":[^0]`, answer, change)
		} else {
			assert.Contains(t, answer, advice, change)
		}
	}
	for _, line := range []string{
		"table create by_shell", "envs set default_ttl 3600", "grant ada reader temp", "node resume " + host + ":34801",
	} {
		shell := fmt.Sprintf("--meta %s:34601 --table temp --yes %s", host, line)
		out, err := exec.Command("arion", strings.Fields(shell)...).CombinedOutput()
		assert.Equal(t, allowed, err == nil, "%s: %s", line, out)
		assert.Equal(t, !allowed, strings.Contains(string(out), advice), "%s: %s", line, out)
	}
	aerospike := wire.DialAerospike(t, host+":34801")
	for _, command := range []string{
		"sindex-create:namespace=test;indexname=i;bin=n;type=string", "udf-remove:filename=m.lua",
		"set-config:context=namespace;id=test;default-ttl=3600",
	} {
		answer := aerospike.Ask(command)
		assert.Equal(t, !allowed, strings.Contains(answer, advice), "%s: %s", command, answer)
	}
}

// requireWebPagesRefused sends each change as a browser would for a page of another site.
func requireWebPagesRefused(t *testing.T, host string) {
	record := httpChange{"POST", "34801/api/v1/tables/temp/records/a/n/increment", ""}
	for _, change := range append([]httpChange{record}, httpChanges...) {
		const browser, origin = "User-Agent: Mozilla/5.0", "Origin: http://evil.example"
		assert.Regexp(t, ` 403$`, change.send(t, host, browser, origin), "cross-site: %v", change)
		assert.Regexp(t, ` 403$`, change.send(t, host, browser, origin, "Host: evil.example"), "rebinding: %v", change)
	}
}

// requireCallsRefused sends every framed call that needs more than the use of records, to both kinds of server.
func requireCallsRefused(t *testing.T) {
	for _, address := range []string{"127.0.0.1:34601", "127.0.0.1:34801"} {
		conn, err := wire.Dial(address)
		require.NoError(t, err)
		for name, need := range needs.Calls {
			if need.Scope != needs.ForNodes && need.Want&^(acl.Read|acl.Write|acl.List) == 0 {
				continue
			}
			for _, sent := range []string{name, name + "_FWD"} {
				header := &frame.Header{Name: sent, Seq: 1, TimeoutMS: 60000}
				answer, err := conn.Send(frame.AppendRequest(nil, header, calls.All[name].Arg()), time.Minute)
				require.NoError(t, err, sent)
				outcome := answer.Error
				if result, ok := answer.Result.(interface{ GetErr() *base.ErrorCode }); ok {
					outcome = result.GetErr().String()
				}
				assert.Contains(t, []string{code.ACLDeny.String(), code.HandlerNotFound.String()}, outcome, sent)
			}
		}
		require.NoError(t, conn.Close())
	}
}
