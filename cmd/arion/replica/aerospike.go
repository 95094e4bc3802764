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

// aerospike creates the front for Aerospike's clients. They know nothing of meta servers, and send
// changes of users, indexes and functions to any node, so the front is given the means to relay
// those.
func (s *Server) aerospike(deps Deps, endpoint *arion.NodeEndpoint) *aerospike.Front {
	s.metas = peer.New(s.pool, s.host.Metas)
	s.metas.MetaTimeout = changeTimeout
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
		Rules: s.latestRules, ReleaseLevel: s.host.LevelForRequests, ConfirmedLevel: s.host.ReleaseLevel,
		MaxBytes: int64(s.cfg.RPC.MaxInFlightBytes), Log: deps.Log.WithField("component", "aerospike"),
	})
}

// changeTimeout bounds a question to one meta server.
const changeTimeout = 3 * time.Second

// changeAccess asks the metas to change the access rules. The caller must have checked that its
// client may do so: the metas see only this server, which is allowed everything.
func (s *Server) changeAccess(c acl.Change) error { return s.commandMeta("access.change", c.Text()) }

// commandMeta runs a remote command on the meta servers. The command must print nothing on success,
// because any output is returned as an error.
func (s *Server) commandMeta(name string, args ...string) error {
	var refused base.String
	err := s.metas.CallMetas(frame.RPCCLICall, &admin.Command{Cmd: name, Arguments: args}, &refused, func() error { return nil })
	switch {
	case err != nil:
		return unanswered(err)
	case refused.V != "":
		return errors.New(refused.V)
	}
	return nil
}

// unanswered marks the error of a call that no meta server has confirmed or refused, so that the front reports a
// timeout to its client.
func unanswered(err error) error { return fmt.Errorf("%w: %w", kv.ErrTimeout, err) }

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

// settingEdit returns the text of a setting as it is, and as it is to be.
type settingEdit func(*setting.Values) (before, after string, _ error)

// editTries bounds the compare-and-set attempts of editSetting.
const editTries = 100

// editSetting changes a setting that holds a list. Concurrent edits are serialised: by a mutex within this
// server, and by compare-and-set between servers. edit may be called more than once.
func (s *Server) editSetting(who *auth.Caller, table, key string, edit settingEdit) error {
	s.editing.Lock() // so that only those of other servers meet
	defer s.editing.Unlock()
	for range editTries {
		if done, err := s.tryEdit(who, table, key, edit); done || err != nil {
			return err
		}
	}
	return fmt.Errorf("%s of the namespace kept being changed concurrently; try again", key)
}

// tryEdit makes one attempt at a compare-and-set. It returns false and no error if the setting changed
// between the read and the write.
func (s *Server) tryEdit(who *auth.Caller, name, key string, edit settingEdit) (done bool, err error) {
	tables, err := s.metas.Tables()
	if err != nil {
		return false, unanswered(err)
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

// setSetting changes one setting of a table, if the meta leader allows it to who.
func (s *Server) setSetting(who *auth.Caller, table, name, value string) error {
	_, err := s.updateSetting(who, table, name, value)
	return err
}

// updateSetting is setSetting with a condition: if a former value is given, done is false unless the setting
// still had it.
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
		return false, unanswered(err)
	}
	return done, err
}
