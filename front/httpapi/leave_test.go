package httpapi

import (
	"bytes"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/listen"
	"github.com/arionkv/arion/internal/rpc"
	"github.com/arionkv/arion/test/gatetest"
)

func TestWriteOutlivesItsConnection(t *testing.T) {
	s := newSite(t, gatetest.Options{})
	served := make(chan struct{})
	// This port is so slow that it begins a request only after it has seen the client leave.
	slow := s.Listen(s.Port(rpc.NewMux(), listen.NewHTTP(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		assert.NoError(t, err)
		<-r.Context().Done()
		r.Body = io.NopCloser(bytes.NewReader(body))
		s.handler.ServeHTTP(w, r)
		served <- struct{}{}
	}))), "")
	sendAndLeave := func(method, record, body string) {
		url := "http://" + slow + listen.RecordsPath + gatetest.TableName + "/records/" + record
		r, err := http.NewRequestWithContext(t.Context(), method, url, strings.NewReader(body))
		require.NoError(t, err)
		conn, err := new(net.Dialer).DialContext(t.Context(), "tcp", slow)
		require.NoError(t, err)
		require.NoError(t, r.Write(conn))
		require.NoError(t, conn.Close())
		<-served
	}
	s.ok("PUT records/h/old", "v")
	sendAndLeave(http.MethodPut, "h/new", "written")
	sendAndLeave(http.MethodDelete, "h/old", "")
	require.Equal(t, "written", s.ok("GET records/h/new", "").body)
	require.Equal(t, http.StatusNotFound, s.do("GET records/h/old", "").status)
}
