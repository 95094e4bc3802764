package console

import (
	"bytes"
	"context"
	"encoding/json"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/shell/command"
	"github.com/arionkv/arion/test/fakekv"
)

// Pages of other sites get nothing, whatever name they give the server.
func TestOtherSites(t *testing.T) {
	c := New([]string{"127.0.0.1:1"}, "")
	for _, tc := range []struct {
		name, method, host string
		header             http.Header
		status             int
	}{
		{"address", "GET", "10.0.0.1:34801", nil, http.StatusOK},
		{"address of version 6", "GET", "[::1]:34801", nil, http.StatusOK},
		{"localhost", "GET", "localhost:34801", nil, http.StatusOK},
		{"a name that leads here", "GET", "evil.example:34801", nil, http.StatusForbidden},
		{"no name", "GET", "", nil, http.StatusForbidden},
		{"call of another site", "GET", "localhost", http.Header{"Sec-Fetch-Site": {"cross-site"}}, http.StatusForbidden},
		{"change by another site", "POST", "localhost", http.Header{"Origin": {"http://evil.example"}}, http.StatusForbidden},
		{"change by the page itself", "POST", "localhost", http.Header{"Origin": {"http://localhost"}}, http.StatusBadRequest},
	} {
		t.Run(tc.name, func(t *testing.T) {
			path := "settings"
			if tc.method == "POST" {
				path = "run"
			}
			r := httptest.NewRequest(tc.method, API+path, nil)
			r.Host = tc.host
			for name, values := range tc.header {
				r.Header[name] = values
			}
			w := httptest.NewRecorder()
			c.ServeHTTP(w, r)
			require.Equal(t, tc.status, w.Code, w.Body.String())
		})
	}
}

// The lists of commands name commands, by the name that the shell has for them.
func TestCommandsExist(t *testing.T) {
	for _, list := range []map[string]bool{looking, changing} {
		for name := range list {
			require.Equal(t, name, command.Name([]string{name}), "the shell has no command of this name")
		}
	}
	for name := range looking {
		require.False(t, changing[name] || command.Changes([]string{name}), "%s is more than a look", name)
	}
}

func TestWhoMayChange(t *testing.T) {
	cluster := fakekv.Start(t, fakekv.Options{})
	cluster.CreateTable("temp", 4)
	c := New(cluster.Metas(), "")
	t.Cleanup(c.Close)
	run := func(from, forwarded string, request runRequest) (a runAnswer) {
		body, err := json.Marshal(request)
		require.NoError(t, err)
		r := httptest.NewRequest("POST", API+"run", bytes.NewReader(body))
		r.Host, r.RemoteAddr = "localhost", from
		if forwarded != "" {
			r.Header.Set("X-Forwarded-For", forwarded)
		}
		w := httptest.NewRecorder()
		c.ServeHTTP(w, r)
		require.Equal(t, http.StatusOK, w.Code, w.Body.String())
		require.NoError(t, json.Unmarshal(w.Body.Bytes(), &a))
		return a
	}
	const here, afar = "127.0.0.1:5", "10.0.0.9:5"
	set := runRequest{Words: []string{"set", "a", "b", "c"}, Table: "temp"}
	get := runRequest{Line: "get a b", Table: "temp"}
	require.Equal(t, command.ExitRefused, run(afar, "", set).Exit)
	require.Equal(t, command.ExitRefused, run(here, "10.0.0.9", set).Exit, "behind a proxy everybody is here")
	require.Equal(t, command.ExitNotFound, run(here, "", get).Exit)
	require.Equal(t, command.ExitOK, run(here, "", set).Exit)
	require.Contains(t, string(run(afar, "", get).Result), `"c"`)

	drop := runRequest{Line: "drop temp"}
	require.Equal(t, command.ExitRefused, run(afar, "", drop).Exit)
	plan := run(here, "", drop).Plan
	require.NotNil(t, plan)
	require.Equal(t, "temp", plan.Confirm)
	wrong, right := "tmp", "temp"
	drop.Confirm = &wrong
	require.Equal(t, command.ExitRefused, run(here, "", drop).Exit)
	require.Equal(t, command.ExitOK, run(here, "", get).Exit, "nothing was dropped so far")
	drop.Confirm = &right
	require.Equal(t, command.ExitOK, run(here, "", drop).Exit)

	for _, line := range []string{"export x.jsonl", "import x.jsonl", "get file:/etc/passwd b", "watch 1s ls", "ctx list", "copy_data -t x"} {
		a := run(here, "", runRequest{Line: line, Table: "temp"})
		require.Contains(t, []int{command.ExitRefused, command.ExitUsage}, a.Exit, "%s: %s%s", line, a.Text, a.Result)
	}
}

func TestClosed(t *testing.T) {
	c := New([]string{"127.0.0.1:1"}, "")
	v, err := c.logins.who(httptest.NewRequest("GET", Path, nil))
	require.NoError(t, err)
	c.Close()
	_, err = v.connect(t.Context())
	require.ErrorIs(t, err, client.ErrClosed)
}

func TestOnlyADirectLocalBrowserMayChangeWithoutALogin(t *testing.T) {
	anonymous, ada := new(visitor), &visitor{proof: command.Proof{User: "ada"}}
	for from, want := range map[string]error{
		"127.0.0.2:5": nil, "[::1]:5": nil, "[::ffff:127.0.0.1]:5": nil, "[::ffff:10.0.0.1]:5": errRemote, "0.0.0.0:5": errRemote, "": errRemote,
	} {
		require.Equal(t, want, anonymous.mayChange(&http.Request{RemoteAddr: from}), from)
		require.NoError(t, ada.mayChange(&http.Request{RemoteAddr: from}), "the servers decide")
	}
	for _, header := range []string{"Forwarded", "X-Forwarded-For", "Via", "X-Real-Ip"} {
		require.Equal(t, errRemote, anonymous.mayChange(&http.Request{RemoteAddr: "127.0.0.1:5", Header: http.Header{header: {"127.0.0.1"}}}), header)
	}
}

func TestLoginsAllowAnyNameButNoOtherSite(t *testing.T) {
	c := New(nil, secured)
	for _, tc := range []struct {
		method, path, site string
		want               error
	}{
		{"POST", API + "run", "same-origin", nil},
		{"POST", API + "run", "", nil},   // a script
		{"GET", Path, "cross-site", nil}, // a link in an alert
		{"GET", API + "cluster", "cross-site", errSite},
		{"POST", API + "login", "cross-site", errSite},
		{"POST", API + "run", "same-site", errSite}, // another host of the domain, which is sent the cookie
	} {
		r := httptest.NewRequest(tc.method, "https://db.example.com"+tc.path, nil)
		r.Header.Set("Sec-Fetch-Site", tc.site)
		require.Equal(t, tc.want, c.mayRead(r), tc)
	}
	for _, host := range []string{"localhost.evil.example", "127.0.0.1.evil.example:80"} {
		require.Equal(t, errName, New(nil, unsecured).mayRead(httptest.NewRequest("GET", "http://"+host+Path, nil)))
	}
}

func TestHidingTakesEffectWithTheNextRequest(t *testing.T) {
	s := newSite(t, fakekv.Options{}, unsecured)
	s.kv.Put("temp", []byte("k"), []byte("s"), []byte("v"))
	require.Equal(t, command.ExitOK, s.run("get k s", nil).Exit)
	s.says(map[string]string{"console.hides-contents": "true"})
	require.Equal(t, command.ExitRefused, s.run("get k s", nil).Exit)
	require.Equal(t, http.StatusForbidden, s.request(API+"changes?table=temp", "").Code)
	require.Equal(t, command.ExitOK, s.run("table list", nil).Exit)
}

func TestOnlyAClearNoShowsRecords(t *testing.T) {
	for said, shown := range map[string]bool{"false": true, "true": false, "maybe": false} {
		scenario(t, said, unsecured, func(t *testing.T, s *site) {
			s.says(map[string]string{"console.hides-contents": said})
			v, err := s.logins.who(nil)
			require.NoError(t, err)
			require.Equal(t, shown, v.maySeeRecords(t.Context()) == nil)
		})
	}
}

func TestBrowserOnAServerThatListensOnItsOwnAddress(t *testing.T) {
	ctx := context.WithValue(t.Context(), http.LocalAddrContextKey, &net.TCPAddr{IP: net.ParseIP("10.0.0.1"), Port: 34601})
	for from, want := range map[string]error{"10.0.0.1:5": nil, "[::ffff:10.0.0.1]:5": nil, "10.0.0.2:5": errRemote} {
		require.Equal(t, want, new(visitor).mayChange((&http.Request{RemoteAddr: from}).WithContext(ctx)), from)
	}
}

func TestRemoteChangesAdmitNoOtherSite(t *testing.T) {
	c := New(nil, unsecured)
	c.SetAccess(Access{Host: "arion", RemoteChanges: true})
	for _, tc := range []struct {
		host, origin string
		want         error
	}{
		{"arion:34601", "http://arion:34601", nil},
		{"ARION", "", nil},
		{"127.0.0.1:34601", "http://127.0.0.1:34601", nil},
		{"arion:34601", "http://arion:8080", errSite},
		{"arion:34601", "null", errSite},
		{"127.0.0.1:34601", "http://evil.example", errSite},
		{"arion.evil.example:34601", "http://arion.evil.example:34601", errName},
		{"evil.arion:34601", "http://evil.arion:34601", errName},
	} {
		r := httptest.NewRequest(http.MethodPost, "http://"+tc.host+API+"run", nil)
		r.Header.Set("Origin", tc.origin)
		require.Equal(t, tc.want, c.mayRead(r), tc)
	}
	remote := &http.Request{RemoteAddr: "192.0.2.1:5"}
	require.NoError(t, c.logins.newVisitor(command.Proof{}).mayChange(remote))
	c.SetAccess(Access{Host: "arion"})
	require.Equal(t, errRemote, c.logins.newVisitor(command.Proof{}).mayChange(remote))
}
