package peer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/replica/route"
	"github.com/arionkv/arion/replica/table"
)

// Tables implements route.Peers.
func (p *Peers) Tables() ([]*route.Description, error) {
	q, resp := admin.NewConfigurationListAppsRequest(), admin.NewConfigurationListAppsResponse()
	q.Status = admin.AppStatus_AS_AVAILABLE
	if err := p.askMetas(frame.RPCListApps, q, resp); err != nil {
		return nil, err
	}
	tables := make([]*route.Description, len(resp.Infos))
	for i, t := range resp.Infos {
		// A setting that fails to parse keeps its default. Nodes that have a replica of the table log a warning
		// about it.
		tables[i], _ = table.New(&arion.TableConfig{
			TableID: t.AppID, Name: t.AppName, PartitionCount: t.PartitionCount, ReplicaCount: t.MaxReplicaCount, Envs: t.Envs,
		})
	}
	return tables, nil
}

// Routes implements route.Peers.
func (p *Peers) Routes(table string) (route.Routes, error) {
	q, resp := admin.NewQueryCfgRequest(), admin.NewQueryCfgResponse()
	q.AppName, q.WantsNumber = table, new(true)
	q.WantsSealKey = new(true)
	if err := p.askMetas(frame.RPCQueryConfig, q, resp); err != nil {
		return route.Routes{}, err
	}
	if level := *cmp.Or(resp.ReleaseLevel, new(int32)); level < release.Minimum {
		return route.Routes{}, fmt.Errorf("%w: the cluster is at release level %d, and this server forwards requests "+
			"only from level %d", kv.ErrBusy, level, release.Minimum)
	}
	return routesOf(resp), nil
}

func routesOf(resp *admin.QueryCfgResponse) route.Routes {
	r := route.Routes{RouteID: resp.AppID, Leaders: make([]string, resp.PartitionCount), Followers: make([][]string, resp.PartitionCount)}
	r.SealKey = resp.SealKey
	if resp.TableNumber != nil {
		r.Number = *resp.TableNumber
	}
	for _, p := range resp.Partitions {
		if p.Pid == nil || p.Pid.PartitionIndex < 0 || p.Pid.PartitionIndex >= resp.PartitionCount {
			continue
		}
		i := p.Pid.PartitionIndex
		r.Leaders[i] = addressOf(p.HpPrimary, p.Primary)
		for at, a := range p.Secondaries {
			var host *base.HostPort
			if at < len(p.HpSecondaries) {
				host = p.HpSecondaries[at]
			}
			r.Followers[i] = append(r.Followers[i], addressOf(host, a))
		}
	}
	return r
}

// addressOf returns a server's host name if it has one, and otherwise its IP address. It returns "" if both
// are unset.
func addressOf(host *base.HostPort, addr *base.RPCAddress) string {
	switch {
	case !host.IsZero():
		return host.String()
	case !addr.IsZero():
		return addr.String()
	}
	return ""
}

// A metaReply is a meta server's reply that contains an error code.
type metaReply interface {
	frame.Message
	GetErr() *base.ErrorCode
}

// askMetas is like CallMetas, for replies that contain an error code. It returns route.ErrNoTable if the
// table does not exist.
func (p *Peers) askMetas(name string, arg frame.Message, reply metaReply) error {
	err := p.CallMetas(name, arg, reply, func() error {
		if c := reply.GetErr().Code(); c != code.OK && c != code.ObjectNotFound {
			return &code.Error{Code: c}
		}
		return nil
	})
	if err == nil && reply.GetErr().Code() == code.ObjectNotFound {
		return route.ErrNoTable
	}
	return err
}

// CallMetas tries each meta server once, starting with the server that last succeeded. It stops when a call
// succeeds and the check function, which inspects the reply, returns nil. A call that timed out may still have
// taken effect, so the request can be executed more than once.
func (p *Peers) CallMetas(name string, arg, reply frame.Message, check func() error) error {
	failures := []string{"no meta server responded"}
	first, metas := int(p.answering.Load()), p.metas()
	for i := range metas {
		at := (first + i) % len(metas)
		ctx, cancel := context.WithTimeout(context.Background(), p.MetaTimeout)
		err := p.call(ctx, metas[at], name, arg, reply)
		if cancel(); err == nil {
			err = check()
		}
		if err == nil {
			p.answering.Store(int32(at))
			return nil
		}
		failures = append(failures, fmt.Sprintf("%s: %v", metas[at], err))
	}
	return errors.New(strings.Join(failures, "; ")) // a single line, because clients see it
}
