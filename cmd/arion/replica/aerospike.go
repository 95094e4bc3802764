package replica

import (
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"time"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/front/aerospike"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/relay"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/peer"
	"github.com/arionkv/arion/replica/route"
)

// aerospike creates the front for Aerospike clients. These clients are unaware of meta servers and send
// changes to users, indexes and functions to any node, so the front gets callbacks that relay such changes to
// the meta servers.
func (s *Server) aerospike(deps Deps, endpoint *arion.NodeEndpoint) *aerospike.Front {
	s.metas = peer.New(s.pool, s.host.Metas)
	s.metas.MetaTimeout = changeTimeout
	s.host.SetDuplicationEditor(s.replaceDuplication)
	return aerospike.New(aerospike.Options{
		Gate: s.gate, Router: s.router, Inventory: s.local, Guard: s.node.Guard, NodeID: endpoint.NodeID, Address: endpoint.RPCAddress, Cluster: s.cfg.Node.Cluster,
		Peers: func() (peers []aerospike.Peer) {
			others := s.others()
			for _, id := range slices.Sorted(maps.Keys(others)) {
				peers = append(peers, aerospike.Peer{NodeID: id, Address: others[id]})
			}
			return peers
		},
		Change: s.changeAccess, EditIndexes: s.editIndexes, EditDuplications: s.editDuplications, SetSetting: s.setSetting, TLS: s.node.Trust.Dialer(), Env: deps.Env,
		Modules: s.host.Modules, PutModule: func(file, source string) error { return s.commandMeta("udf.put", file, source) },
		Refresh: s.host.Poke, JobsDir: filepath.Join(s.cfg.Node.Dir, "jobs"),
		Rules:    s.latestRules,
		MaxBytes: int64(s.cfg.RPC.MaxInFlightBytes), Log: deps.Log.WithField("component", "aerospike"),
	})
}

// changeTimeout is the timeout for a request to a single meta server.
const changeTimeout = 3 * time.Second

// changeAccess sends a change of the access rules to the meta servers. The caller must already have
// authorised its client, because the meta servers see the request as coming from this server, which has all
// permissions.
func (s *Server) changeAccess(c acl.Change) error { return s.commandMeta("access.change", c.Text()) }

// commandMeta runs a remote command on the meta servers. The command must print nothing on success,
// because any output is returned as an error.
func (s *Server) commandMeta(name string, args ...string) error {
	var refused base.String
	err := s.metas.CallMetas(frame.RPCCLICall, &admin.Command{Cmd: name, Arguments: args}, &refused, func() error { return nil })
	switch {
	case err != nil:
		return asTimeout(err)
	case refused.V != "":
		return errors.New(refused.V)
	}
	return nil
}

// asTimeout wraps err in kv.ErrTimeout, so that the front reports a timeout to its client. It is used when
// no meta server has confirmed or rejected a call.
func asTimeout(err error) error { return fmt.Errorf("%w: %w", kv.ErrTimeout, err) }

// latestRules fetches the access rules from the meta servers. Unlike this node's copy, they include
// every acknowledged change.
func (s *Server) latestRules() (rules *acl.Rules, err error) {
	var text base.String
	err = s.metas.CallMetas(frame.RPCCLICall, &admin.Command{Cmd: "access.show"}, &text, func() (err error) {
		rules, err = acl.ParseRules(text.V)
		return err
	})
	return rules, err
}

// editIndexes applies edit to a table's secondary indexes.
func (s *Server) editIndexes(who *auth.Caller, table string, edit aerospike.Edit[setting.Index]) error {
	return s.editSetting(who, table, setting.IndexesName, func(v *setting.Values) (before, after string, _ error) {
		next, err := edit(slices.Clone(v.Indexes))
		return setting.IndexesText(v.Indexes), setting.IndexesText(next), err
	})
}

// editDuplications applies edit to a table's duplications.
func (s *Server) editDuplications(who *auth.Caller, table string, edit aerospike.Edit[setting.Duplication]) error {
	return s.editSetting(who, table, setting.DuplicateTo, func(v *setting.Values) (before, after string, _ error) {
		next, err := edit(slices.Clone(v.Duplicates))
		return setting.DuplicationsText(v.Duplicates), setting.DuplicationsText(next), err
	})
}

// A settingEdit returns the current and the desired text of a setting.
type settingEdit func(*setting.Values) (before, after string, _ error)

// editTries is the maximum number of compare-and-set attempts in editSetting.
const editTries = 100

// editSetting changes a list-valued table setting. Concurrent edits are serialised by a mutex within this
// server, and by compare-and-set between servers. edit may be called more than once.
func (s *Server) editSetting(who *auth.Caller, table, key string, edit settingEdit) error {
	s.editing.Lock() // edits on this server then conflict only with those on other servers
	defer s.editing.Unlock()
	for range editTries {
		if done, err := s.tryEdit(who, table, key, edit); done || err != nil {
			return err
		}
	}
	return fmt.Errorf("cannot update the namespace setting %s because of concurrent changes; try again", key)
}

// tryEdit makes one attempt at a compare-and-set. It returns false and no error if the setting changed
// between the read and the write.
func (s *Server) tryEdit(who *auth.Caller, name, key string, edit settingEdit) (done bool, err error) {
	tables, err := s.metas.Tables()
	if err != nil {
		return false, asTimeout(err)
	}
	i := slices.IndexFunc(tables, func(t *route.Description) bool { return t.Name == name && t.Settings.Model == setting.ModelBins })
	if i < 0 {
		return false, fmt.Errorf("%w %q", aerospike.ErrNoNamespace, name)
	}
	before, after, err := edit(&tables[i].Settings)
	if err != nil || after == before {
		return err == nil, err
	}
	return s.updateSetting(who, name, key, after, tables[i].Envs[key])
}

// setSetting changes one table setting on behalf of the given caller. The meta leader checks that caller's
// permissions.
func (s *Server) setSetting(who *auth.Caller, table, name, value string) error {
	_, err := s.updateSetting(who, table, name, value)
	return err
}

// updateSetting is like setSetting, but supports compare-and-set. If a former value is given, the setting is
// changed only if it still has that value. The done result reports whether the setting was changed.
func (s *Server) updateSetting(who *auth.Caller, table, name, value string, former ...string) (done bool, err error) {
	q, reply := admin.NewConfigurationUpdateAppEnvRequest(), admin.NewConfigurationUpdateAppEnvResponse()
	q.AppName, q.Op, q.Keys, q.Values, q.Were = table, admin.AppEnvOperation_APP_ENV_OP_SET, []string{name}, []string{value}, former
	invalid := false
	err = s.metas.CallMetas(frame.RPCUpdateAppEnv, relay.For(who, q), reply, func() error {
		c := reply.Err.Code()
		done = c == code.OK
		invalid = invalid || c == code.InvalidParameters
		if done || c == code.VersionOutdated || c == code.ACLDeny {
			return nil
		}
		return &code.Error{Code: c}
	})
	if err == nil && reply.Err.Code() == code.ACLDeny {
		return false, fmt.Errorf("%w: %s", acl.ErrRefused, reply.HintMessage)
	}
	if err != nil && !invalid {
		return false, asTimeout(err)
	}
	return done, err
}
