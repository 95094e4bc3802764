package host

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"

	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/internal/mux"
	"github.com/arionkv/arion/internal/rpc"
)

// unanswered returns an error that explains why a newly started node is not ready. The argument is the error
// from the last SYNC call to the meta servers, or nil if the first call is still in progress.
func unanswered(failure error) error {
	const state = "no meta server has answered yet, and replicas stay closed until one does"
	if failure == nil {
		return errors.New(state)
	}
	if errors.As(failure, new(belowMinimum)) {
		return failure
	}
	advice := configAdvice(failure)
	switch {
	case advice != "":
	case errors.Is(failure, rpc.ErrUnreachable):
		advice = "check meta.servers and the firewall, and that the meta servers are running; only if all of them are " +
			"lost with their disks, see `arion meta rebuild`"
	default:
		advice = "a majority of the meta servers must be running and elect a leader"
	}
	return fmt.Errorf("%s: %s (%w)", state, advice, failure)
}

// noteFailureLocked saves the error of a SYNC call for Ready, and reports whether it is the first error to
// reveal a particular misconfiguration. An error from the pool's circuit breaker does not overwrite a more
// informative earlier error.
func (h *Host) noteFailureLocked(err error) (news bool) {
	found, known := configAdvice(err), configAdvice(h.failure)
	if found != "" || known == "" || !errors.Is(err, mux.ErrOpen) {
		h.failure = err
	}
	return !h.synced && found != "" && found != known
}

// configAdvice returns advice on the misconfiguration that causes a SYNC call to fail with this error, or "" if
// there is none. A rejection by one meta server is enough, even if the others are down.
func configAdvice(failure error) string {
	var remote *net.OpError
	switch {
	case hasCode(failure, code.ACLDeny), hasCode(failure, code.Unauthenticated):
		return "the meta servers require a server's certificate: set tls.certs to a directory made by `arion cert node`, and tls.mode to a value other than \"accept\""
	case errors.As(failure, new(tls.RecordHeaderError)):
		return "the meta servers do not use TLS: give them certificates too, or clear tls.certs on this server"
	case errors.As(failure, new(x509.UnknownAuthorityError)):
		return "the meta servers' certificates are signed by another authority: use that authority to create the " +
			"certificate in tls.certs"
	case errors.As(failure, new(x509.CertificateInvalidError)), errors.As(failure, &remote) && remote.Op == "remote error":
		return "a certificate was rejected: check the dates with `arion cert show`, and the clocks"
	case hasCode(failure, code.HandlerNotFound):
		return "meta.servers lists a server that is not a meta server"
	case errors.Is(failure, rpc.ErrConnectionLost):
		return "the connection was closed without a reply: meta.servers must list RPC ports, and tls.certs must be set " +
			"if the cluster uses TLS"
	}
	return ""
}

// hasCode reports whether err, or any error joined in it, is a server reply with code c.
func hasCode(err error, c code.Code) bool {
	var several interface{ Unwrap() []error }
	if code.Of(err) == c {
		return true
	}
	if errors.As(err, &several) {
		for _, one := range several.Unwrap() {
			if hasCode(one, c) {
				return true
			}
		}
	}
	return false
}
