package peer

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/replica/gate"
	"github.com/arionkv/arion/replica/table"
)

// metaTimeout bounds one call to one meta server.
const metaTimeout = time.Second

// Tables implements gate.Peers.
func (p *Peers) Tables() ([]*gate.Description, error) {
	q := admin.NewConfigurationListAppsRequest()
	q.Status = admin.AppStatus_AS_AVAILABLE
	resp, err := askMetas(p, frame.RPCListApps, q, admin.NewConfigurationListAppsResponse)
	if err != nil {
		return nil, err
	}
	tables := make([]*gate.Description, len(resp.Infos))
	for i, t := range resp.Infos {
		// A setting that does not parse keeps its default. Nodes with a replica warn of it.
		tables[i], _ = table.New(&arion.TableConfig{
			TableID: t.AppID, Name: t.AppName, PartitionCount: t.PartitionCount, ReplicaCount: t.MaxReplicaCount, Envs: t.Envs,
		})
	}
	return tables, nil
}

// Routes implements gate.Peers.
func (p *Peers) Routes(table string) (gate.Routes, error) {
	q := admin.NewQueryCfgRequest()
	q.AppName = table
	resp, err := askMetas(p, frame.RPCQueryConfig, q, admin.NewQueryCfgResponse)
	if err != nil {
		return gate.Routes{}, err
	}
	return routesOf(resp), nil
}

func routesOf(resp *admin.QueryCfgResponse) gate.Routes {
	r := gate.Routes{RouteID: resp.AppID, Leaders: make([]string, resp.PartitionCount), Followers: make([][]string, resp.PartitionCount)}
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

// addressOf prefers a server's host name to its IP address. It returns "" if both are unset.
func addressOf(host *base.HostPort, addr *base.RPCAddress) string {
	switch {
	case !host.IsZero():
		return host.String()
	case !addr.IsZero():
		return addr.String()
	}
	return ""
}

// metaReply is the reply of a meta server.
type metaReply interface {
	frame.Message
	GetErr() *base.ErrorCode
}

// askMetas tries each meta server once, starting with the one that last succeeded.
func askMetas[R metaReply](p *Peers, name string, arg frame.Message, newReply func() R) (none R, err error) {
	failures := []string{"no meta server answers"}
	first, metas := int(p.answering.Load()), p.metas()
	for i := range metas {
		at, reply := (first+i)%len(metas), newReply()
		ctx, cancel := context.WithTimeout(context.Background(), metaTimeout)
		err := p.call(ctx, metas[at], name, arg, reply)
		if cancel(); err == nil {
			switch c := reply.GetErr().Code(); c {
			case code.OK:
				p.answering.Store(int32(at))
				return reply, nil
			case code.ObjectNotFound:
				return none, gate.ErrNoTable
			default:
				err = &code.Error{Code: c}
			}
		}
		failures = append(failures, fmt.Sprintf("%s: %v", metas[at], err))
	}
	return none, errors.New(strings.Join(failures, "; ")) // one line, since clients are shown it
}
