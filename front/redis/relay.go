package redis

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/idl/redis/resp"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/route"
)

// Each server has its own queue for the scripts on a key. If several servers ran scripts on the same key, their
// queues would take turns holding the key's lock, at a cost of several round trips each. A script with a single
// key is therefore relayed to the leader of the key's shard. There it shares one read and one write with all
// other scripts on the key.
//
// Relaying is only an optimisation: a server that is no longer the leader runs the script like any other server.
// The script's reply is stored together with the write (see kv.CombinedRequests), so the sender can retrieve the reply
// even if the leader dies.
//
//	request: a RESP array: identity │ client's address │ database │ "true" for RESP3 │ id │ table's id │
//	         the words of an EVAL
//	reply:   the reply for the client, or nothing if the script has not run
const (
	runScriptTopic = "redis run script"
	// maxRelayed is the maximum number of scripts that a server has in flight on other servers, and
	// maxRelayedBytes is the maximum size of each. Scripts beyond these limits run locally, which keeps the
	// connections between servers free for other calls.
	maxRelayed      = 256
	maxRelayedBytes = 64 << 10
)

// relay holds a server's state for relaying scripts to other servers and for receiving relayed scripts.
type relay struct {
	underWay  atomic.Int32
	delegates auth.Delegates
}

// leaderOf returns the address of the leader for key k. It returns "" if the leader is this server or is
// unknown.
func (s *session) leaderOf(k []byte) string {
	t, err := s.selectedTable()
	if err != nil || s.pinned != 0 && t.ID != s.pinned {
		return ""
	}
	return s.front.shardOf(t.ID, k).Leader
}

// shardOf returns this server's routing information for the shard that contains key k.
func (f *Front) shardOf(table int32, k []byte) route.Shard {
	return f.o.Router.ShardAt(table, key.SlotOf(key.Hash(k, nil)))
}

// send relays a job that consists of a single script to the leader of its key. It reports whether the job now
// has an outcome. If it returns false, the script has not run.
func (r *relay) send(j *job) bool {
	if len(j.keys) != 1 {
		return false
	}
	s, step, address := j.s, &j.steps[0], j.s.leaderOf(j.keys[0])
	id := s.front.o.Router.NewID(time.Now())
	if address == "" || !s.relayed.IsZero() || step.eval.readOnly {
		return false
	}
	defer r.underWay.Add(-1)
	if r.underWay.Add(1) > maxRelayed || len(step.eval.script.Source)+lengthOf(step.args[2:]) > maxRelayedBytes {
		return false
	}
	router := s.front.o.Router
	// extra time to run the script and to write its changes
	ctx, cancel := context.WithDeadline(context.Background(), s.front.jobDeadline().Add(2*router.TxnTimeout()))
	defer cancel()
	// copied, because the router may use it after the command has finished
	table, k := j.table.ID, slices.Clone(j.keys[0])
	reply, err := router.AskWhile(ctx, address, runScriptTopic, s.relayQuestion(step, table, id), func() bool { return s.front.shardOf(table, k).Leader == address })
	if errors.Is(err, kv.ErrTimeout) {
		var done bool
		if reply, done, err = router.SettleCombined(s.asClient(), table, k, id); err != nil {
			j.err = replyTo(err, s.errorText(err))
			return true
		}
		if !done {
			return false
		}
	}
	step.reply = reply
	return len(reply) > 0
}

func (s *session) relayQuestion(step *jobStep, table int32, id kv.WriteID) []byte {
	words := slices.Concat([][]byte{
		s.who.AppendIdentity(nil), []byte(s.peer), []byte(s.database), strconv.AppendBool(nil, s.out.V3), id.AppendTo(nil),
		[]byte(strconv.Itoa(int(table))), []byte("eval"), []byte(step.eval.script.Source),
	}, step.args[2:])
	var w resp.Writer
	w.Array(len(words))
	for _, word := range words {
		w.Bytes(word)
	}
	return w.Buf
}

// runRelayed runs a script that another server has relayed, with the rights of the original client.
func (f *Front) runRelayed(question []byte) []byte {
	const head = 6
	c := byName["eval"]
	words, _, err := new(resp.Parser).Parse(nil, question, resp.MaxCommand)
	if err != nil || !c.takes(len(words)-head) {
		return nil
	}
	who, err := f.relay.delegates.Caller(words[0])
	id, _, ok := kv.CutWriteID(words[4])
	if err != nil || !ok {
		return nil
	}
	s := &session{front: f, guard: f.o.Gate.Guard(), id: f.lastID.Add(1), relayed: id, who: who, peer: string(words[1]), database: string(words[2])}
	s.out.V3 = string(words[3]) == "true"
	s.memory.budget = f.budget
	s.memory.proven.Store(true)
	s.batch.init(s)
	s.batch.borrowed = new(spares) // this session lasts for one script and would never return borrowed spares
	// After a table swap, the sender may have a different table. It would then look for a lost reply in the
	// wrong table, so do not run the script.
	if t, err := s.selectedTable(); err != nil || strconv.Itoa(int(t.ID)) != string(words[5]) {
		return nil
	}
	defer s.pin(s.selected.ID)()
	defer s.batch.clear()
	failure := s.tryJob(c, words[head:])
	if s.withdrawn || failure == string(errReplaced) {
		return nil
	}
	if failure != "" {
		s.out.Error(failure)
	}
	return s.out.Buf
}

// errWithdrawn means that the server that relayed a script has cancelled it. Nothing was written.
var errWithdrawn = errors.New("a relayed script was cancelled by its sender")

// combinedRequestsOf returns the IDs and replies of the relayed scripts in group that have run, so that they can be
// stored with the group's write.
func combinedRequestsOf(group []*waitingJob) (combined kv.CombinedRequests) {
	for _, j := range group {
		if !j.s.relayed.IsZero() && !j.s.withdrawn && j.err == nil {
			combined = combined.Add(j.s.relayed, j.steps[0].reply)
		}
	}
	return combined
}

// withdraw marks every relayed script in the group as cancelled, so that it is handed back to the server that
// relayed it. All of them are marked because errWithdrawn does not identify the script that was cancelled.
func withdraw(group []*waitingJob) {
	for _, j := range group {
		j.s.withdrawn = !j.s.relayed.IsZero()
	}
}
