package host

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"testing"

	"github.com/sirupsen/logrus/hooks/test"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/internal/mux"
	"github.com/arionkv/arion/internal/rpc"
)

func TestUnansweredNodeNamesTheMistake(t *testing.T) {
	unsent := func(err error) error { return fmt.Errorf("%w: %w", rpc.ErrUnreachable, err) }
	down := unsent(errors.New("connection refused"))
	for want, failure := range map[string]error{
		"require a server's certificate": &code.Error{Code: code.ACLDeny},
		"do not use TLS":                 unsent(tls.RecordHeaderError{}),
		"another authority":              unsent(x509.UnknownAuthorityError{}),
		"check the dates":                unsent(&net.OpError{Op: "remote error", Err: errors.New("tls: expired certificate")}),
		"is not a meta server":           &code.Error{Code: code.HandlerNotFound},
		"must list RPC ports":            fmt.Errorf("%w: %w", rpc.ErrConnectionLost, io.EOF),
	} {
		err := unanswered(fmt.Errorf("no meta server took the report: %w", errors.Join(down, &code.Error{Code: code.Timeout}, failure)))
		require.ErrorContains(t, err, want)
		require.NotContains(t, err.Error(), "rebuild")
	}
	require.ErrorContains(t, unanswered(down), "check meta.servers")
	require.NotContains(t, unanswered(nil).Error(), "rebuild")
}

func TestMistakeIsLoggedOnceAndOutlastsThePoolsPause(t *testing.T) {
	log, logged := test.NewNullLogger()
	h := &Host{log: log.WithField("component", "host")}
	for range 3 {
		h.complain(fmt.Errorf("%w: %w", rpc.ErrUnreachable, tls.RecordHeaderError{}))
		h.complain(fmt.Errorf("%w: %w", rpc.ErrUnreachable, mux.ErrOpen))
		require.ErrorContains(t, h.Ready(), "do not use TLS")
	}
	require.Len(t, logged.AllEntries(), 1)
}
