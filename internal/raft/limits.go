package raft

import (
	"errors"
	"net"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/arionkv/arion/internal/admission"
	"github.com/arionkv/arion/internal/obs"
)

const (
	// maxInbound connections are enough for 2,000 peers with one for each lane, and their snapshots.
	maxInbound = 4608
	// maxArriving bounds the frames on their way in, of all connections together: one of
	// the largest size from a peer that has sent nothing before, or many usual ones.
	maxArriving = maxFrame + maxFrame/2
)

// portLimits bounds the connections and the memory that peers of the raft port can take up. Without TLS,
// anybody who knows the cluster's name passes for a peer.
type portLimits struct {
	conns  *admission.ConnLimit
	budget *admission.Budget
	quiet  *obs.Throttle
}

func newPortLimits(nodes *admission.Nodes) portLimits {
	return portLimits{admission.NewConnLimit(maxInbound, nodes), admission.NewBudget(maxArriving), obs.NewThrottle(10 * time.Second)}
}

// intake receives the frames of a connection.
func (i portLimits) intake(c admission.Reader) *admission.Intake {
	return &admission.Intake{From: c, Budget: i.budget, Step: ioTimeout}
}

// refuse logs why a connection is closed, rate-limited per kind of error.
func (i portLimits) refuse(log *logrus.Entry, c net.Conn, err error) {
	log = log.WithError(err).WithFields(logrus.Fields{"peer": c.RemoteAddr().String(), "open": i.conns.Open()})
	i.quiet.Log(log, logrus.WarnLevel, errorKind(err), "raft connection refused")
}

// errorKind is the key by which an error is throttled. It leaves out details that the peer chose.
func errorKind(err error) string {
	for _, kind := range []error{errRelease, errWire, admission.ErrMemory} {
		if errors.Is(err, kind) {
			return kind.Error()
		}
	}
	return err.Error()
}
