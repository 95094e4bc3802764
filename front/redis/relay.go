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
	"github.com/arionkv/arion/kv/release"
	"github.com/arionkv/arion/replica/route"
)

// Each server has its own queue for the scripts on a key, and these queues would take turns by locks, for several round
// trips each. So a script runs at the server that leads its only key, where it shares a read and a write with all others.
// Only speed depends on that: a server that no longer leads runs the script as any server can. The script is a
// rider of that write (kv.Riders), so its sender finds the reply even if that server dies.
//
//	question: an array of RESP: identity │ client's address │ database │ "true" for RESP3 │ id │ table's id │ the words of an EVAL
//	answer:   the reply for the client, or nothing if the script has not run
const (
	runScriptTopic = "redis run script"
	// maxRelayed bounds the scripts that a server has at others, and maxRelayedBytes each of them. Further ones run
	// where they have arrived, and leave the connections between servers to other calls.
	maxRelayed      = 256
	maxRelayedBytes = 64 << 10
)

// relay is a server's state for the scripts that it sends and receives.
type relay struct {
	underWay  atomic.Int32
	delegates auth.Delegates
}

// leaderOf returns the address of the server that leads a key, or "" if that is this server or is not known.
func (s *session) leaderOf(k []byte) string {
	t, err := s.selectedTable()
	if err != nil || s.pinned != 0 && t.ID != s.pinned {
		return ""
	}
	return s.front.shardOf(t.ID, k).Leader
}

// shardOf returns what this server knows of the shard of a key.
func (f *Front) shardOf(table int32, k []byte) route.Shard {
	return f.o.Router.ShardAt(table, key.SlotOf(key.Hash(k, nil)))
}

// send has the leader run a job that is a single script, and reports whether the job has its outcome. If not, it has not run.
func (r *relay) send(j *job) bool {
	if len(j.keys) != 1 {
		return false
	}
	s, step, address := j.s, &j.steps[0], j.s.leaderOf(j.keys[0])
	id := s.front.o.Router.NewID(time.Now())
	if address == "" || id.IsZero() || !s.relayed.IsZero() || step.eval.readOnly || !release.FewerTrips.In(s.front.o.Gate.ReleaseLevel()) {
		return false
	}
	defer r.underWay.Add(-1)
	if r.underWay.Add(1) > maxRelayed || len(step.eval.script.Source)+lengthOf(step.args[2:]) > maxRelayedBytes {
		return false
	}
	router := s.front.o.Router
	ctx, cancel := context.WithDeadline(context.Background(), s.front.jobDeadline().Add(2*router.Patience())) // for its run and its write
	defer cancel()
	table, k := j.table.ID, slices.Clone(j.keys[0]) // the link may outlast the command
	reply, err := router.AskWhile(ctx, address, runScriptTopic, s.relayQuestion(step, table, id), func() bool { return s.front.shardOf(table, k).Leader == address })
	if errors.Is(err, kv.ErrTimeout) {
		var done bool
		if reply, done, err = router.SettleRider(s.asClient(), table, k, id); err != nil {
			j.err = replyError(s.errorText(err))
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

// runRelayed runs the script of another server's client, with the rights of that client.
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
	s.batch.borrowed = new(spares) // this session ends with its script, and would not return the front's spares
	// After a swap the sender may know another table, in which it would not find a lost reply.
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

// errWithdrawn says that the sender of a script has given it up, and that nothing was written.
var errWithdrawn = errors.New("a relayed script was cancelled by its sender")

// ridersOf returns the scripts of other servers that have run in a group.
func ridersOf(group []*waitingJob) (riders kv.Riders) {
	for _, j := range group {
		if !j.s.relayed.IsZero() && !j.s.withdrawn && j.err == nil {
			riders = riders.Add(j.s.relayed, j.steps[0].reply)
		}
	}
	return riders
}

// withdraw hands the scripts of other servers back to them. It is not known which one has caused errWithdrawn.
func withdraw(group []*waitingJob) {
	for _, j := range group {
		j.s.withdrawn = !j.s.relayed.IsZero()
	}
}
