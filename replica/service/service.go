// Package service answers the calls about a replica server: those of admin tools and
// of meta servers. Records are served by fronts, through replica/gate.
//
// Handlers are called on the goroutine that reads the connection, so those that wait for raft, the
// disk or a backup store start their own. The RPC server has checked the caller against needs.Calls
// by then. Only remote commands are authorized here, because their rights depend on the command's
// name. The commands themselves are in replica/console.
package service

import (
	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/backup/store"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/internal/remotecmd"
	"github.com/arionkv/arion/replica/host"
	"github.com/arionkv/arion/replica/saver"
)

// Options of a Service. All fields are needed.
type Options struct {
	Host     *host.Host
	Guard    *auth.Guard
	Endpoint *arion.NodeEndpoint
	Commands *remotecmd.Registry
	Saver    *saver.Saver
	Stores   store.Options
}

// Service handles the calls. Make it with New, add it to a mux with Register.
type Service struct{ o Options }

// New makes a Service.
func New(o Options) *Service { return &Service{o} }
