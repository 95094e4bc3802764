package aerospike

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/gate"
	"github.com/arionkv/arion/replica/load"
)

// truncateHere is the command by which servers ask each other to truncate what they lead.
// They answer with the slots for which it is done.
const truncateHere = "arion-truncate"

// truncateTimeout bounds a truncation. It leaves time for one leader election.
const truncateTimeout = 3 * time.Second

// truncate makes the records of a set, or of a namespace, vanish. Each leader of a shard
// does it for its own, so that all nodes are asked until nothing is left out.
//
// Truncation is not atomic across shards. After a timeout some of them may have been truncated.
func (s *session) truncate(_ *view, q *question) string {
	name := q.namespace()
	if _, err := s.truncateRight(name, q.keys["set"]); err != nil {
		return infoError(codeOf(err), err)
	}
	required := []string{"namespace", "set"}
	if q.name == "truncate-namespace" {
		required = required[:1]
	}
	if refusal := q.checkArguments(required, "lut"); refusal != "" {
		return refusal
	}
	before, err := beforeMS(q.keys["lut"], time.Now())
	if err != nil {
		return infoError(aerospike.Parameter, err)
	}
	command := fmt.Sprintf("%s:namespace=%s;set=%s;before=%d;done=", truncateHere, name, q.keys["set"], before)
	done, until := new(covered), time.Now().Add(truncateTimeout)
	for known := s.front.table([]byte(name)) != 0; time.Now().Before(until); time.Sleep(lookAgain) {
		own := s.truncateShards(name, q.keys["set"], before, done)
		others, all := s.askPeers(command+done.String(), until)
		// A server that gossip lists and that has not answered may be the one with the namespace.
		known = known || !all || len(others) < len(s.front.o.Peers()) || slices.ContainsFunc(others, func(a string) bool { return a != nowhere })
		for _, answer := range append(others, own) {
			if strings.HasPrefix(answer, "ERROR:") {
				return answer
			}
			done.add(answer)
		}
		if !known || done.has(key.AllSlots) {
			return "ok" // of a namespace that is not there a real server says so too
		}
	}
	return infoError(aerospike.Timeout, "not all partitions have a leader, try again")
}

// beforeMS converts the inclusive last-update time of a truncate command, in Unix nanoseconds, to
// the exclusive kv.Drop.BeforeMS. An absent time gives 0, which means now.
func beforeMS(lut string, now time.Time) (uint64, error) {
	if lut == "" {
		return 0, nil
	}
	ns, err := strconv.ParseInt(lut, 10, 64)
	switch {
	case err != nil || ns < 0:
		return 0, errors.New("lut is no time in nanoseconds")
	case ns/1e6 <= aerospike.ExpiryEpochUnix*1000: // 0, or a time in another unit
		return 0, errors.New("lut is before 2010; it counts nanoseconds since 1970")
	case ns > now.UnixNano():
		return 0, errors.New("would truncate in the future")
	}
	return uint64(ns/1e6) + 1, nil
}

// nowhere is the answer of a server that has nothing of a namespace.
const nowhere = "nowhere"

// truncateHere truncates the locally led shards on behalf of another server, which has checked the
// client's rights.
func (s *session) truncateHere(_ *view, q *question) string {
	if s.front.table([]byte(q.namespace())) == 0 {
		return nowhere
	}
	before, err := strconv.ParseUint(q.keys["before"], 10, 64)
	if err != nil {
		return infoError(aerospike.Parameter, err)
	}
	if _, named := q.keys["set"]; !named { // servers send an empty one for all sets
		return argumentError("set", "is missing")
	}
	done := new(covered)
	done.add(q.keys["done"])
	return s.truncateShards(q.namespace(), q.keys["set"], before, done)
}

// truncateShards truncates the shards that this node leads, and lists their slots. It returns an info
// error if one refuses for a reason that waiting does not cure. Shards that are done are skipped,
// or each further round would delete what has been written to them since.
func (s *session) truncateShards(namespace, set string, before uint64, done *covered) string {
	id := s.front.table([]byte(namespace))
	right, _ := s.truncateRight(namespace, set) // the gate asks again
	var drops []*drop
	for _, t := range s.front.o.Gate.Tables(setting.ModelBins) {
		if t.ID != id {
			continue
		}
		for _, led := range t.Led {
			if done.has(led) {
				continue
			}
			d := &drop{anyCaller: anyCaller{session: s}, write: kv.Drop{Slots: led, BeforeMS: before, Set: []byte(set)}}
			d.pass.Bind(s.front.o.Gate, d)
			s.running.Add(1)
			d.pass.Enter(gate.Request{Op: load.Remove, Table: id, Model: setting.ModelBins, Slots: led, Who: s.who, Needs: right, Set: d.write.Set}, time.Now())
			drops = append(drops, d)
		}
	}
	s.running.Wait()
	var slots covered
	for _, d := range drops {
		if errors.Is(d.refusal, kv.ErrDenied) || errors.Is(d.refusal, kv.ErrNoSpace) {
			return infoError(codeOf(d.refusal), d.refusal)
		}
		if d.ok {
			slots.mark(d.write.Slots)
		}
	}
	return slots.String()
}

// covered is the set of slots that have been truncated.
type covered [key.SlotCount]bool

// add marks the ranges in an answer of the form "FROM-TO,FROM-TO". Any other text is ignored.
func (c *covered) add(answer string) {
	for _, text := range strings.Split(answer, ",") {
		var s key.Slots
		if _, err := fmt.Sscanf(text, "%d-%d", &s.From, &s.To); err == nil && s.Valid() {
			c.mark(s)
		}
	}
}

func (c *covered) mark(s key.Slots) {
	for i := s.From; i < s.To; i++ {
		c[i] = true
	}
}

func (c *covered) has(s key.Slots) bool { return !slices.Contains(c[s.From:s.To], false) }

// String writes what add reads.
func (c *covered) String() string {
	var ranges []string
	for to := 0; to < len(c); to++ {
		from := to
		for to < len(c) && c[to] {
			to++
		}
		if from < to {
			ranges = append(ranges, fmt.Sprintf("%d-%d", from, to))
		}
	}
	return strings.Join(ranges, ",")
}

// drop is a kv.Drop on its way, and the gate's Caller.
type drop struct {
	anyCaller
	pass  gate.Pass
	write kv.Drop
	ok    bool
}

// Write implements gate.Caller.
func (d *drop) Write() (kv.Write, error) { return &d.write, nil }

// Written implements gate.Caller.
func (d *drop) Written(out kv.Outcome) { d.ok = out.Status == kv.OK }
