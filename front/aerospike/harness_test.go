package aerospike

import (
	"cmp"
	"encoding/binary"
	"errors"
	"io"
	"maps"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/internal/obs"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/gatetest"
)

const testRules = `{"users": {
	"ada": {"grants": [{"role": "writer", "tables": "t", "part": "s"}]},
	"bob": {"grants": [{"role": "reader", "tables": "t"}]},
	"dan": {"grants": [{"role": "write", "tables": "t"}]},
	"eve": {"grants": [{"role": "writer", "tables": "other*"}]}}}`

// server is the front on a node of its own, with the namespace t.
type server struct {
	*gatetest.Node
	*Front
	*gatetest.Links
	t      *testing.T
	listen func(user string) string
	self   Peer

	mu      sync.Mutex
	peers   []Peer
	sources map[string]string

	metasDown atomic.Bool
}

var (
	nodeIDs      atomic.Int64
	errMetasDown = errors.Join(kv.ErrTimeout, errors.New("meta1: no answer"), errors.New("meta2: no answer"))
)

const testBudget = 16 << 20

func serve(t *testing.T, o gatetest.Options) *server {
	o.Envs, o.Rules = map[string]string{setting.ModelName: "bins"}, cmp.Or(o.Rules, testRules)
	links := gatetest.NewLinks(t)
	o.Peers = links
	s := &server{Node: gatetest.Start(t, o), Links: links, t: t, sources: map[string]string{}, self: Peer{NodeID: nodeIDs.Add(1)}}
	s.Front = New(Options{
		Gate: s.Gate, Router: s.Router, Inventory: s.Inventory, Guard: s.Guard, NodeID: s.self.NodeID, Address: "10.0.0.1:3000", Cluster: "test", MaxBytes: testBudget,
		JobsDir: t.TempDir(), Log: obs.Discard(), Refresh: func() {}, EditIndexes: s.editIndexes, Change: s.changeRules,
		Peers:      func() (p []Peer) { s.locked(func() { p = slices.Clone(s.peers) }); return p },
		Modules:    func() (m map[string]string) { s.locked(func() { m = maps.Clone(s.sources) }); return m },
		SetSetting: func(_ *auth.Caller, _, name, value string) error { s.Set(name, value); return nil },
		PutModule:  s.putModule, Rules: func() (*acl.Rules, error) { return s.Rules.Load().Shown(), nil },
	})
	s.watches.connect = func(network, address string, _ time.Duration) (net.Conn, error) {
		return net.Dial(network, address) // a busy machine must not pass for a dead peer
	}
	t.Cleanup(func() { require.Zero(t, s.budget.Used(), "bytes held by a closed server") })
	port := s.Port(s.Mux(), s.Front)
	s.listen = func(user string) string { return s.Listen(port, user) }
	s.self.Address = s.listen(gatetest.Server)
	return s
}

// alone returns a server that leads two shards, and a client that may do everything.
func alone(t *testing.T) (*server, *client) {
	t.Parallel()
	s := serve(t, gatetest.Options{Shards: 2})
	return s, s.dial("root")
}

func pair(t *testing.T) (leader, follower *server) {
	t.Parallel()
	leader, follower = serve(t, gatetest.Options{Shards: 2}), serve(t, gatetest.Options{Shards: 2, Follows: true})
	leader.setPeers(follower.self)
	follower.setPeers(leader.self)
	follower.SetLeader(leader.self.Address)
	return leader, follower
}

func (s *server) locked(f func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	f()
}

func (s *server) setPeers(peers ...Peer) { s.locked(func() { s.peers = peers }) }

func (s *server) putModule(file, source string) error {
	if s.metasDown.Load() {
		return errMetasDown
	}
	s.locked(func() {
		if s.sources[file] = source; source == "" {
			delete(s.sources, file)
		}
	})
	return nil
}

func (s *server) editIndexes(_ *auth.Caller, _ string, edit Edit[setting.Index]) error {
	if s.metasDown.Load() {
		return errMetasDown
	}
	next, err := edit(slices.Clone(s.Inventory.Indexes(gatetest.Table)))
	if err == nil {
		s.Set(setting.IndexesName, setting.IndexesText(next))
	}
	return err
}

func (s *server) changeRules(c acl.Change) error {
	if s.metasDown.Load() {
		return errMetasDown
	}
	next, err := s.Rules.Load().With(c)
	if err == nil {
		s.Rules.Store(next)
	}
	return err
}

// client is one connection.
type client struct {
	t *testing.T
	net.Conn
	front *Front
}

func (s *server) dial(user string) *client {
	nc, err := net.Dial("tcp", s.listen(user))
	require.NoError(s.t, err)
	require.NoError(s.t, nc.SetDeadline(time.Now().Add(2*gatetest.Patience)))
	s.t.Cleanup(func() { nc.Close() })
	return &client{s.t, nc, s.Front}
}

func framed(kind aerospike.Type, body []byte) []byte {
	b := append(aerospike.AppendFrameHeader(nil, kind), body...)
	aerospike.EndFrame(b, 0)
	return b
}

// readFrame returns the body of the next one.
func readFrame(r io.Reader) ([]byte, error) {
	b := make([]byte, aerospike.FrameHeaderLen)
	if _, err := io.ReadFull(r, b); err != nil {
		return nil, err
	}
	b = make([]byte, binary.BigEndian.Uint32(b[4:]))
	_, err := io.ReadFull(r, b)
	return b, err
}

// exchange sends a frame, unless it is nil, and reads one.
func (c *client) exchange(request []byte) []byte {
	c.t.Helper()
	_, err := c.Write(request)
	require.NoError(c.t, err)
	body, err := readFrame(c)
	require.NoError(c.t, err)
	return body
}

func (c *client) ask(command string) string {
	c.t.Helper()
	line, ok := strings.CutPrefix(string(c.exchange(framed(aerospike.TypeInfo, []byte(command+"\n")))), command+"\t")
	require.True(c.t, ok && strings.Count(line, "\n") == 1, "not one line that begins with the command: %q", line)
	return strings.TrimSuffix(line, "\n")
}

func (c *client) call(m request) aerospike.Message {
	c.t.Helper()
	answer, _, err := aerospike.ParseMessage(c.exchange(m.Frame()))
	require.NoError(c.t, err)
	return answer
}

func (c *client) expect(result uint8, m request, why ...any) {
	c.t.Helper()
	require.Equal(c.t, int(result), int(c.call(m).Result), why...)
}

// stream returns the answers before the last, and the result of that.
func (c *client) stream(m request) (answers []aerospike.Message, result uint8) {
	c.t.Helper()
	for body := c.exchange(m.Frame()); ; {
		one, rest, err := aerospike.ParseMessage(body)
		require.NoError(c.t, err)
		if one.Info3&aerospike.Info3Last != 0 {
			return answers, one.Result
		}
		if answers, body = append(answers, one), rest; len(body) == 0 {
			body = c.exchange(nil)
		}
	}
}

// numbers are the bins n of the records that a query finds.
func (c *client) numbers(m request) (all []int) {
	c.t.Helper()
	records, result := c.stream(m)
	require.Zero(c.t, result)
	for _, r := range records {
		require.Zero(c.t, r.Result)
		all = append(all, number(r))
	}
	return all
}

// fill writes the records 0 to count-1 of the set s, each with its number in n.
func (c *client) fill(count int) (all []int) {
	var rows []request
	for i := range count {
		all, rows = append(all, i), append(rows, add("s", i, i))
	}
	require.Len(c.t, c.numbers(batch(rows...)), count)
	return all
}

// request builds messages. Its methods return changed copies.
type request struct{ aerospike.Message }

func (m request) with(t aerospike.FieldType, value string) request {
	m.Fields, m.FieldCount = m.Fields.Without(t)
	m.AddField(t, []byte(value))
	return m
}

func (m request) op(kind, particle byte, name, value string) request {
	m.Ops, m.OpCount = aerospike.AppendOp(slices.Clip(m.Ops), kind, particle, name, []byte(value)), m.OpCount+1
	return m
}

func (m request) flags(info1, info2, info3, info4 byte) request {
	m.Info1, m.Info2, m.Info3, m.Info4 = m.Info1|info1, m.Info2|info2, m.Info3|info3, m.Info4|info4
	return m
}

func (m request) adding(n int) request {
	return m.flags(0, aerospike.Info2Write, 0, 0).op(bins.OpAdd, bins.ParticleInteger, "n", u64(n))
}

// below adds the filter n < limit, which is less than 128.
func (m request) below(limit byte) request {
	return m.with(aerospike.FieldFilter, "\x93\x05\x93\x51\x02\xa1n"+string(limit))
}

func u64(n int) string { return string(binary.BigEndian.AppendUint64(nil, uint64(n))) }

func inSet(set string) request {
	return request{aerospike.Message{Timeout: 60_000}}.with(aerospike.FieldNamespace, gatetest.TableName).with(aerospike.FieldSet, set)
}

func digestOf(set string, i int) string { return string(aerospike.Digest(set, []byte("\x01"+u64(i)))) }

func about(set string, i int) request {
	return inSet(set).with(aerospike.FieldDigest, digestOf(set, i))
}

func add(set string, i, n int) request { return about(set, i).adding(n) }

func get(set string, i int) request {
	return about(set, i).flags(aerospike.Info1Read|aerospike.Info1GetAll, 0, 0, 0)
}

func remove(set string, i int) request {
	return about(set, i).flags(0, aerospike.Info2Write|aerospike.Info2Delete, 0, 0)
}

func scan(set string) request {
	return inSet(set).flags(aerospike.Info1Read, 0, 0, 0).with(aerospike.FieldPartitions, string(partitionsIn([]key.Slots{key.AllSlots})))
}

func batch(commands ...request) request {
	var rows []aerospike.Row
	for i, c := range commands {
		rows = append(rows, aerospike.Row{Index: uint32(100 + i), Digest: c.Fields.Get(aerospike.FieldDigest), Message: c.Message})
	}
	return request{aerospike.Batch(rows)}
}

func binsOf(m aerospike.Message) map[string]string {
	all := map[string]string{}
	for o, rest, ok := kv.CutOp(m.Ops); ok; o, rest, ok = kv.CutOp(rest) {
		all[o.Name] = string(o.Value)
	}
	return all
}

// number is the bin n of an answer, or what a function has returned; -1 if there is neither.
func number(m aerospike.Message) int {
	return int(binary.BigEndian.Uint64([]byte(cmp.Or(binsOf(m)["n"], binsOf(m)["SUCCESS"], u64(-1)))))
}

func results(answers []aerospike.Message, last uint8) (codes []uint8) {
	for _, m := range answers {
		codes = append(codes, m.Result)
	}
	return append(codes, last)
}

// impostor is a server that answers the nth frame it gets as a test says, and then hangs up.
func impostor(t *testing.T, answer func(n int32, body []byte) []byte) (address string, frames *atomic.Int32) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { l.Close() })
	frames = new(atomic.Int32)
	go func() {
		for nc, err := l.Accept(); err == nil; nc, err = l.Accept() {
			if body, err := readFrame(nc); err == nil {
				_, _ = nc.Write(answer(frames.Add(1), body))
			}
			nc.Close()
		}
	}()
	return l.Addr().String(), frames
}

// frozen is a server that reads a byte of each connection, tells the test, and never answers.
func frozen(t *testing.T, got func()) (address string) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { l.Close() })
	go func() {
		for nc, err := l.Accept(); err == nil; nc, err = l.Accept() {
			go func() {
				defer nc.Close()
				if _, err := nc.Read(make([]byte, 1)); err == nil {
					got()
				}
				_, _ = io.Copy(io.Discard, nc)
			}()
		}
	}()
	return l.Addr().String()
}

// detached returns a session without a connection that may do everything, and the messages it has flushed.
func (s *server) detached() (*session, *[]aerospike.Message) {
	sent := new([]aerospike.Message)
	one := &session{front: s.Front, who: auth.Server, sink: func(frames []byte) (err error) {
		eachFrame(slices.Clone(frames), func(frame []byte) {
			for body := frame[aerospike.FrameHeaderLen:]; len(body) > 0 && err == nil; {
				var m aerospike.Message
				m, body, err = aerospike.ParseMessage(body)
				*sent = append(*sent, m)
			}
		})
		return err
	}}
	s.t.Cleanup(one.settle)
	return one, sent
}

// parsed makes commands of requests, as the rows of a batch. Invalid ones have their answer.
func (s *session) parsed(requests ...request) (commands []*command) {
	for _, m := range requests {
		c := s.front.newCommand(s)
		c.request, c.refusal = m.Message, kv.ErrNotLeader
		if code := c.read(m.Fields.Get(aerospike.FieldDigest), m.Fields.Get(aerospike.FieldFilter)); code != aerospike.OK {
			c.refuse(code)
		}
		commands = append(commands, c)
	}
	return commands
}

func (m request) living(ttl uint32) request {
	m.TTL = ttl
	return m
}

// offline is a session that can parse requests and encode answers. It has no gate.
func offline() *session {
	s := sessionWith(testBudget)
	s.front.o.Log, s.front.throttle = obs.Discard(), obs.NewThrottle(time.Hour)
	s.front.commands.New = func() any { return new(command) }
	return s
}

var lastFrame = (&aerospike.Message{Info3: aerospike.Info3Last}).Frame()

// asked encodes an info command as a frame.
func asked(command string) []byte { return framed(aerospike.TypeInfo, []byte(command+"\n")) }

func (s *session) runOne(c *command) { s.run([]*command{c}, time.Now(), gatetest.Patience) }
