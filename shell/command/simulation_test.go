package command

import (
	"context"
	"io"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/idl/arion"
	wire "github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/test/fakekv"
	"github.com/arionkv/arion/test/listing"
	"github.com/arionkv/arion/test/memnet"
)

// scenario runs a subtest on a simulated clock, with a network in memory: waits take no real time.
func scenario(t *testing.T, name string, test func(*testing.T, *testShell)) {
	t.Run(name, func(t *testing.T) { simulate(t, test) })
}

func simulate(t *testing.T, test func(*testing.T, *testShell)) {
	memnet.Run(t, func(t *testing.T, network *memnet.Network) {
		s := newShellOn(t, fakekv.Options{Listen: network.Listen})
		s.net, s.ClientOptions, s.Timeout = network, []client.Option{client.WithDialer(network.Dial)}, DefaultTimeout
		s.texts = &textServer{answers: map[string][]string{}, asked: map[string][]string{}}
		s.kv.Script(fakekv.Match{RPC: frame.RPCCLICall}, 0, fakekv.Action{Answer: s.texts.answer})
		test(t, s)
	})
}

// The addresses that the simulated network hands out. Partition i is led by node i mod 3.
const meta0, node0, node1, node2 = "127.0.0.1:50000", "127.0.0.1:50001", "127.0.0.1:50002", "127.0.0.1:50003"

// textServer answers the text commands of all servers.
type textServer struct {
	mu      sync.Mutex
	answers map[string][]string // by command, or by command@address
	asked   map[string][]string // the arguments of each call, by command
}

func (x *textServer) answer(n *fakekv.Node, args []byte) frame.Message {
	q := wire.NewCommand()
	if frame.Decode(args, q) != nil {
		return nil
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	x.asked[q.Cmd] = append(x.asked[q.Cmd], strings.Join(q.Arguments, " "))
	for _, name := range []string{q.Cmd + "@" + n.Addr(), q.Cmd} {
		if all := x.answers[name]; len(all) > 0 {
			x.answers[name] = all[min(1, len(all)-1):]
			return &base.String{V: listing.Typed(q.Cmd, all[0])}
		}
	}
	return nil
}

// says gives a text command its answers, in turn; the last one repeats.
func (s *testShell) says(command string, answers ...string) {
	s.texts.mu.Lock()
	defer s.texts.mu.Unlock()
	s.texts.answers[command] = answers
}

// asked gives the arguments of each call of a text command.
func (s *testShell) asked(command string) []string {
	s.texts.mu.Lock()
	defer s.texts.mu.Unlock()
	return slices.Clone(s.texts.asked[command])
}

// capture answers a call with reply, and passes on the requests.
func capture[Q frame.Message](s *testShell, rpc string, newRequest func() Q, reply frame.Message) <-chan Q {
	requests := make(chan Q, 100)
	s.kv.Script(fakekv.Match{RPC: rpc}, 0, fakekv.Action{Answer: func(_ *fakekv.Node, args []byte) frame.Message {
		q := newRequest()
		assert.NoError(s.t, frame.Decode(args, q))
		requests <- q
		return reply
	}})
	return requests
}

var codeOK = base.ErrorCodeOf(code.OK)

// refuse answers a call with an error from now on; "" is every call.
func (s *testShell) refuse(rpc, errorName string) *fakekv.Rule {
	return s.kv.Script(fakekv.Match{RPC: rpc}, 0, fakekv.Action{Error: errorName})
}

// ctrlCAfter interrupts the next command.
func (s *testShell) ctrlCAfter(d time.Duration) {
	ctx, cancel := context.WithCancel(s.t.Context())
	time.AfterFunc(d, cancel)
	s.ctx = ctx
}

// types has a person type these lines when asked.
func (s *testShell) types(lines ...string) {
	s.More = func(string) (line string, err error) {
		if len(lines) == 0 {
			return "", io.EOF
		}
		line, lines = lines[0], lines[1:]
		return line, nil
	}
}

var loneEmptyCell = regexp.MustCompile(`(?m)^""$`)

// cells gives columns of a result: commas between cells, blanks between rows.
func (s *testShell) cells(columns, line string) string {
	s.t.Helper()
	_, rows, _ := strings.Cut(s.ok(line+" -o csv --columns "+columns), "\n")
	rows = strings.TrimRight(loneEmptyCell.ReplaceAllString(rows, ""), "\n")
	return strings.ReplaceAll(rows, "\n", " ")
}

// rejects requires a usage error of each line, which names the mistake.
func (s *testShell) rejects(mistakes map[string]string) {
	s.t.Helper()
	for line, named := range mistakes {
		assert.Equal(s.t, ExitUsage, s.run(line), line)
		assert.Contains(s.t, s.errs.String(), named, line)
	}
}

// twoShards divides table temp: 1.0 is on all nodes, 1.1 on node1 alone.
const twoShards = "shard slots partitions bytes leader followers state\n" +
	"1.0 0000-7fff 2 100 " + node0 + " " + node1 + "," + node2 + " serves\n" +
	"1.1 8000-ffff 2 100 " + node1 + " - serves"

// reports has each node tell of its boot count and replicas.
func (s *testShell) reports(of func(node string) (boot int64, replicas []*arion.ReplicaReport)) {
	s.kv.Script(fakekv.Match{RPC: frame.RPCArionStatus}, 0, fakekv.Action{Answer: func(n *fakekv.Node, _ []byte) frame.Message {
		boot, replicas := of(n.Addr())
		return &arion.StatusResponse{Err: codeOK, Node: &arion.NodeEndpoint{Boot: boot}, Replicas: replicas}
	}})
}

// The pace of package admin's waits, and the denial by which it makes a table a standby.
const (
	poll       = 500 * time.Millisecond
	stuckAfter = 5 * time.Second
	denyWrites = "standby*write"
)

// What the commands are expected to keep to.
const (
	passwordEnv  = "ARION_NEW_PASSWORD"
	keepEvery    = time.Second
	namesLife    = 3 * time.Second
	namesTimeout = 2 * time.Second
	modelLife    = 10 * time.Second
	redrawEvery  = 200 * time.Millisecond
	wholeTimeout = 3 * time.Second
	walkScanners = 32
)
