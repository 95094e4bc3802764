package rebuild

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/meta/catalog"
)

// Kind of a note.
type Kind uint8

// The kinds, in the order of their weight.
const (
	Foreign       Kind = iota // a server of another cluster
	Unreadable                // a copy of the catalog that cannot be read
	MissingServer             // a server that holds replicas was not reached
	NoMajority                // shards that cannot elect a leader with the servers reached
	Unheld                    // shards that no source knows who holds
	SameName                  // two tables of one name
	SameID                    // two tables of one id
	FormerGroup               // a replica of a group that was formed anew since
	Unnamed                   // replicas of a table that nobody can name
)

// Note tells what an operator has to know, and what to do about it.
type Note struct {
	Kind Kind
	Text string
}

func (m *merger) note(k Kind, format string, args ...any) {
	n := Note{k, fmt.Sprintf(format, args...)}
	if !slices.Contains(m.notes, n) {
		m.notes = append(m.notes, n)
	}
}

// missing notes what the servers that were reached do not have.
func (m *merger) missing() {
	m.unnamed()
	if !m.o.Lost {
		m.forget()
		return // the reconciler knows more
	}
	sound := map[arion.ReplicaRef]bool{}
	for _, h := range m.from {
		for _, r := range h.Held {
			if r.Sound {
				sound[arion.ReplicaRef{Group: r.Group, ReplicaID: r.ReplicaID}] = true
			}
		}
	}
	m.missingServers()
	for _, t := range m.tables() {
		if t.Live() {
			m.minorities(t, sound)
		}
	}
}

// held counts the replicas of each server.
func (m *merger) held() map[int64]int {
	count := map[int64]int{}
	for _, t := range m.d.Tables {
		for i := range t.Shards {
			for _, r := range t.Shards[i].Replicas {
				count[r.NodeID]++
			}
		}
	}
	return count
}

// forget removes nodes that the merge added only because another server mentioned them and that
// hold no replica. An operator may have removed them on purpose; if they still run, they register
// again.
func (m *merger) forget() {
	held := m.held()
	for id := range m.d.Nodes {
		there := func(h *arion.HoldingsResponse) bool { return h.Node.NodeID == id }
		if m.base.Node(id) == nil && held[id] == 0 && !slices.ContainsFunc(m.from, there) {
			delete(m.d.Nodes, id)
		}
	}
}

func (m *merger) missingServers() {
	held := m.held()
	nodes := make([]*catalog.Node, 0, len(m.d.Nodes))
	for _, n := range m.d.Nodes {
		if held[n.ID] > 0 && n.Missing {
			nodes = append(nodes, n)
		}
	}
	slices.SortFunc(nodes, func(a, b *catalog.Node) int { return strings.Compare(a.RPCAddress, b.RPCAddress) })
	for _, n := range nodes {
		m.note(MissingServer, "server %s could not be reached and holds %d replicas: start it now, or start it later "+
			"and its replicas will be merged into the catalog then", n.RPCAddress, held[n.ID])
	}
}

// minorities notes the shards of a table that cannot elect a leader.
func (m *merger) minorities(t *catalog.Table, sound map[arion.ReplicaRef]bool) {
	var without, unheld []string
	for i := range t.Shards {
		p := &t.Shards[i]
		there, voters := 0, 0
		for _, r := range p.Replicas {
			if !r.Voting {
				continue
			}
			voters++
			if sound[arion.ReplicaRef{Group: p.Group, ReplicaID: r.ID}] {
				there++
			}
		}
		switch {
		case voters == 0:
			unheld = append(unheld, fmt.Sprint(i))
		case 2*there <= voters:
			without = append(without, fmt.Sprintf("%d (%d of %d)", i, there, voters))
		}
	}
	if len(without) > 0 {
		m.note(NoMajority, "table %s: %d shards have too few reachable replicas to elect a leader: %s. Bring the "+
			"missing servers back; if that is impossible, rebuild the shards with `shard recover %s` once the meta servers "+
			"are running", t.Name, len(without), some(without), t.Name)
	}
	if len(unheld) > 0 {
		m.note(Unheld, "table %s: no reachable server knows where %d shards are stored: %s. Bring the missing servers back",
			t.Name, len(unheld), some(unheld))
	}
}

// some of many words.
func some(words []string) string {
	const most = 10
	if len(words) > most {
		return fmt.Sprintf("%s and %d more", strings.Join(words[:most], ", "), len(words)-most)
	}
	return strings.Join(words, ", ")
}

// unnamed notes replicas whose table nobody describes: they stay where they are.
func (m *merger) unnamed() {
	for _, h := range m.from {
		count := map[int32]int{}
		for _, r := range h.Held {
			_, purged := m.base.Purged()[r.TableNumber]
			named := func(c *arion.TableConfig) bool { return c.Number == r.TableNumber }
			if t := m.d.Tables[r.TableID]; !purged && (t == nil || t.Number != r.TableNumber) && !slices.ContainsFunc(h.Tables, named) {
				count[r.TableID]++
			}
		}
		for _, t := range slices.Sorted(maps.Keys(count)) {
			m.note(Unnamed, "server %s holds %d replicas of table %d, whose definition no reachable server has: the "+
				"replicas are kept and stay closed", h.Node.RPCAddress, count[t], t)
		}
	}
}

// Texts are the notes without their kinds.
func Texts(notes []Note) []string {
	out := make([]string, 0, len(notes))
	for _, n := range notes {
		out = append(out, n.Text)
	}
	return out
}

// Status of a table as an operator needs to know it.
func Status(t *catalog.Table) string {
	if t.Live() {
		return "available"
	}
	return "dropped"
}
