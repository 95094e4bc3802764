package aerospike

import (
	"bytes"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/kv"
)

// captured is a line of testdata/frames.jsonl: a frame between Aerospike's Go client and a real server.
type captured struct{ Op, Dir, Text, Hex string }

// exchanged is a request with all frames of its reply.
type exchanged struct {
	captured
	replies []captured
}

func readRecording(t *testing.T) (all []exchanged) {
	text, err := os.ReadFile("testdata/frames.jsonl")
	require.NoError(t, err)
	for line := range bytes.Lines(text) {
		var r captured
		require.NoError(t, json.Unmarshal(line, &r))
		if r.Dir == "request" {
			all = append(all, exchanged{captured: r})
		} else {
			all[len(all)-1].replies = append(all[len(all)-1].replies, r)
		}
	}
	return all
}

func (r captured) messages(t *testing.T) (all []aerospike.Message) {
	b, err := hex.DecodeString(r.Hex)
	require.NoError(t, err)
	for b = b[aerospike.FrameHeaderLen:]; len(b) > 0; {
		var m aerospike.Message
		m, b, err = aerospike.ParseMessage(b)
		require.NoError(t, err)
		all = append(all, m)
	}
	return all
}

// gist leaves out what a server may choose: the order of rows and bins, and the words of a Lua error.
// The expiry depends on the day, so it only says whether there is one.
func gist(answers []aerospike.Message) (lines []string) {
	for _, m := range answers {
		var ops []string
		for op, rest, ok := kv.CutOp(m.Ops); ok; op, rest, ok = kv.CutOp(rest) {
			if op.Name == "FAILURE" {
				op.Value = nil
			}
			ops = append(ops, fmt.Sprintf("%s=%d:%x", op.Name, op.Particle, op.Value))
		}
		slices.Sort(ops)
		lines = append(lines, fmt.Sprintf("row %d result %d generation %d expires %v fields %x bins %v", m.Timeout, m.Result, m.Generation, m.TTL != 0, m.Fields, ops))
	}
	slices.Sort(lines)
	return lines
}

func (c *client) replayMessage(e exchanged) {
	m := request{e.messages(c.t)[0]}
	m.Timeout = 60_000
	var want []aerospike.Message
	for _, r := range e.replies {
		want = append(want, r.messages(c.t)...)
	}
	if last := want[len(want)-1]; last.Info3&aerospike.Info3Last != 0 {
		got, result := c.stream(m)
		assert.Equal(c.t, last.Result, result, e.Op)
		assert.Equal(c.t, gist(want[:len(want)-1]), gist(got), e.Op)
	} else {
		assert.Equal(c.t, gist(want), gist([]aerospike.Message{c.call(m)}), e.Op)
	}
}

// ownAnswers are the info commands whose answers describe the server, and so differ. The last three
// depend on timing, and have tests of their own.
var ownAnswers = strings.Fields(`node partition-generation peers-generation peers-clear-std replicas features service-clear-std
	build cluster-name rack-ids racks release edition version cluster-stable sets sindex-stat truncate query-show`)

func (c *client) replayInfo(e exchanged) {
	for line := range strings.Lines(e.replies[0].Text) {
		command, want, _ := strings.Cut(strings.TrimSuffix(line, "\n"), "\t")
		if slices.Contains(ownAnswers, parseQuestion(command).name) {
			continue
		}
		if code := regexp.MustCompile(`^ERROR:\d+:`).FindString(want); code != "" {
			assert.Regexp(c.t, "^"+code, c.ask(command), command)
		} else {
			assert.Equal(c.t, want, c.ask(command), command)
		}
	}
}

func TestRecordedSessionGetsTheAnswersOfARealServer(t *testing.T) {
	s, c := alone(t)
	s.Change(func(c *arion.TableConfig) { c.Name, c.Envs["default_ttl"] = "test", "2592000" })
	s.Await("the name", func() bool { return c.ask("namespaces") == "test" })
	for _, e := range readRecording(t) {
		switch {
		case e.Text != "":
			c.replayInfo(e)
		case e.Op != "create user": // that server had no users
			c.replayMessage(e)
		}
		if e.Op == "create index" {
			s.Await("the index", func() bool {
				s.Host.Poke()
				return strings.Contains(c.ask("sindex/test/few_i"), "load_pct=100;")
			})
		}
	}
}
