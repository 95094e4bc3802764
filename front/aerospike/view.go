package aerospike

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"maps"
	"net"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/internal/wait"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/inventory"
	"github.com/arionkv/arion/replica/route"
)

// slotsPerPartition is the number of slots that a partition stands for. Its records all use the first
// of them, so they stay in one shard however often shards split.
const slotsPerPartition = key.SlotCount / aerospike.Partitions

// slotsOf are those of a partition. Its records are all in the first.
func slotsOf(partition int) key.Slots {
	from := uint32(partition) * slotsPerPartition
	return key.Slots{From: from, To: from + slotsPerPartition}
}

// view is a snapshot of the cluster as this node presents it to clients. They poll the two
// generations and fetch the partition map or the peer list again when one changes. The slices are
// shared between sessions and must not be modified.
type view struct {
	tables []mapped
	peers  []Peer
	alumni []Peer // all that have been peers, up to maxAlumni
	rules  *acl.Rules
	// others has the replica count of each namespace that is not in tables. The partition map lists these too.
	others map[string]int32

	partitionGeneration, peersGeneration int
}

// mapped is a table together with this node's replicas of it.
type mapped struct {
	ID         int32
	Name       string
	Copies     int
	DefaultTTL uint32
	Led        []key.Slots // in order
	// copies[i] lists the slots for which this node is replica i+1. Replica 0 is the leader; its
	// slots are in Led.
	copies [][]key.Slots
	// elsewhere is set if this node has no replica; see ofCluster.
	elsewhere *route.Description
}

// views holds the latest view, against which the next is compared to advance the generations.
type views struct {
	node string

	mu  wait.Mutex // held while a new watch waits for its connection
	now view
}

// firstPeersGeneration is the generation of a node that has not seen a peer yet. peersText sends one less, and the
// Java and Rust clients cannot parse a negative number.
const firstPeersGeneration = 1

// maxAlumni bounds the former peers that a node remembers.
const maxAlumni = 256

// nodeName is what clients call a node.
func nodeName(id int64) string { return fmt.Sprintf("%X", uint64(id)) }

// view builds the current view. A change of the access rules also advances the partition
// generation, because it may change which tables a client sees. It can block for watchMoment.
func (f *Front) view() view {
	v := &f.views
	v.mu.Lock()
	defer v.mu.Unlock()
	tables := f.mapped()
	if rules := f.o.Guard.Rules(); !reflect.DeepEqual(tables, v.now.tables) || rules != v.now.rules { // which decide what is shown
		v.now.tables, v.now.rules = tables, rules
		v.now.partitionGeneration++
	}
	if others := f.otherNamespaces(tables); !maps.Equal(others, v.now.others) {
		v.now.others = others
		v.now.partitionGeneration++
	}
	if peers := f.watches.up(f.o.Peers()); !slices.Equal(peers, v.now.peers) {
		v.now.peers = peers
		v.now.peersGeneration++
		gone := slices.DeleteFunc(slices.Clone(v.now.alumni), func(old Peer) bool {
			return slices.ContainsFunc(peers, func(p Peer) bool { return p.NodeID == old.NodeID })
		})
		v.now.alumni = slices.Concat(peers, gone[:min(len(gone), maxAlumni)])
	}
	return v.now
}

// mapped returns the namespaces in the order of their names.
func (f *Front) mapped() (out []mapped) {
	for _, r := range f.o.Inventory.Held(setting.ModelBins) {
		if len(out) == 0 || out[len(out)-1].ID != r.Table {
			out = append(out, mapped{ID: r.Table, Name: r.Name, Copies: r.Copies, DefaultTTL: r.DefaultTTL, copies: f.copies(r)})
		}
		if t := &out[len(out)-1]; r.Leads {
			t.Led = append(t.Led, r.Slots)
		}
	}
	slices.SortFunc(out, func(a, b mapped) int { return cmp.Compare(a.Name, b.Name) })
	return slices.DeleteFunc(out, func(t mapped) bool { return !nameable(t.Name) })
}

// copies returns mapped.copies for the table of a replica.
func (f *Front) copies(r inventory.Held) [][]key.Slots {
	copies := make([][]key.Slots, max(r.Copies, 1)-1)
	for _, p := range f.o.Router.Shards(r.Table) {
		if n := p.Copy - 1; n >= 0 && n < len(copies) {
			copies[n] = append(copies[n], p.Slots)
		}
	}
	return copies
}

// view returns the current view without the tables on which the caller has no rights.
func (s *session) view() view {
	v := s.front.view()
	if guard := s.front.o.Guard; guard.On() {
		v.tables = slices.DeleteFunc(slices.Clone(v.tables), func(t mapped) bool { return guard.May(s.who, 0, t.Name) != nil })
	}
	return v
}

// nameable reports whether a table can be shown as a namespace. A name that is too long or contains
// a separator of the info protocol would make the partition map unreadable to clients.
func nameable(name string) bool { return len(name) < 32 && !strings.ContainsAny(name, ":;,\t\n") }

// replicas tells which partitions of each namespace this node leads, and of which it has a copy.
// Clients turn to the copies when a leader does not answer, and are passed on from there.
func replicas(_ *session, v *view, q *question) string {
	columns, _ := strconv.Atoi(q.keys["max"]) // with that of the leaders; 0 is all
	texts := make([]string, len(v.tables))
	for i, t := range v.tables {
		if columns > 0 {
			t.copies = t.copies[:min(len(t.copies), columns-1)]
		}
		switch q.name {
		case "replicas-master":
			texts[i], t.copies = t.Name+":", nil
		case "replicas-all":
			texts[i] = fmt.Sprintf("%s:%d,", t.Name, 1+len(t.copies))
		default: // with the regime
			texts[i] = fmt.Sprintf("%s:0,%d,", t.Name, 1+len(t.copies))
		}
		texts[i] += base64.StdEncoding.EncodeToString(bitmap(t.Led))
		for _, slots := range t.copies {
			texts[i] += "," + base64.StdEncoding.EncodeToString(bitmap(slots))
		}
	}
	return strings.Join(texts, ";")
}

// table returns the namespace of that name, or nil if the view has none.
func (v *view) table(name string) *mapped {
	if i := slices.IndexFunc(v.tables, func(t mapped) bool { return t.Name == name }); i >= 0 {
		return &v.tables[i]
	}
	return nil
}

// bitmap sets the bit of each partition whose first slot lies in one of the ranges. Partition 0 is
// the most significant bit of the first byte.
func bitmap(led []key.Slots) []byte {
	b := make([]byte, aerospike.Partitions/8)
	for _, s := range led {
		for p := endOfPartition(s.From) / slotsPerPartition; p*slotsPerPartition < s.To; p++ {
			b[p/8] |= 0x80 >> (p % 8)
		}
	}
	return b
}

// peersText formats the peer list. Its generation is deliberately one less than the answer to
// peers-generation, so that clients see a change on every poll. They drop dead nodes only in a
// round with such a change. Otherwise a node that died during one round would stall the next for
// the client's whole timeout, with its partition map out of date.
//
// tlsName, unless nil, gives the name against which clients check the certificate of a peer. One whose
// name is not known is left out, because a client could not connect to it.
func (v *view) peersText(peers []Peer, tlsName func(address string) string) string {
	var texts []string
	for _, p := range peers {
		name := ""
		if tlsName != nil {
			if name = tlsName(p.Address); name == "" {
				continue
			}
		}
		texts = append(texts, fmt.Sprintf("[%s,%s,[%s]]", nodeName(p.NodeID), name, withoutPort(p.Address)))
	}
	return fmt.Sprintf("%d,%s,[%s]", v.peersGeneration-1, defaultPort, strings.Join(texts, ","))
}

// defaultPort is left out of the addresses in a list of peers.
const defaultPort = "3000"

func withoutPort(address string) string {
	if host, port, err := net.SplitHostPort(address); err == nil && port == defaultPort {
		if strings.Contains(host, ":") {
			return "[" + host + "]"
		}
		return host
	}
	return address
}
