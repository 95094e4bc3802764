package aerospike

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/bins/row"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/gatetest"
)

var lastFrame = (&aerospike.Message{Info3: aerospike.Info3Last}).Frame()

func TestForwardedCommandsKeepTheirMeaning(t *testing.T) {
	leader, follower := pair(t)
	c := follower.dial("root")
	c.fill(4)
	expiring := add("s", 1, 10).flags(0, aerospike.Info2GenerationEqual, 0, 0)
	expiring.Generation, expiring.TTL = 1, 1000
	c.expect(aerospike.OK, expiring)
	c.expect(aerospike.WrongGeneration, expiring)
	require.NotZero(t, c.call(get("s", 1)).TTL)
	direct := leader.dial("root")
	for _, m := range []request{get("s", 1), get("s", 9), get("s", 3).below(2), about("s", 1).flags(aerospike.Info1Read, 0, 0, 0).op(bins.OpRead, 0, "", "")} {
		require.Equal(t, direct.call(m), c.call(m))
	}
	filtered := batch(get("s", 0), get("s", 3), get("s", 3).below(4)).below(2)
	require.Equal(t, []uint8{aerospike.OK, row.FilteredOut, aerospike.OK, aerospike.OK}, results(c.stream(filtered)))
}

func TestNothingIsForwardedTwice(t *testing.T) {
	_, follower := pair(t)
	c := follower.dial(gatetest.Server)
	c.expect(aerospike.Unavailable, add("s", 1, 1).flags(0, 0, 0, aerospike.Info4Forwarded))
	follower.Set(setting.IndexesName, indexOfN(t))
	for _, m := range []request{scan("s"), between(0, 9)} {
		answers, result := c.stream(m.flags(0, 0, 0, aerospike.Info4Forwarded))
		require.Zero(t, result)
		require.Len(t, answers, aerospike.Partitions)
		for p, m := range answers {
			require.True(t, m.Result == aerospike.Unavailable && m.Info3 == aerospike.Info3PartitionDone && int(m.Generation) == p, m)
		}
	}
}

func TestLeaderThatFails(t *testing.T) {
	t.Parallel()
	s := serve(t, gatetest.Options{Follows: true})
	c := s.dial("root")
	done := append((&aerospike.Message{}).Frame(), lastFrame...)
	for name, first := range map[string][]byte{
		"hangs up":         nil,
		"breaks off":       done[:20],
		"sends no frame":   []byte("HTTP/1.1 400"),
		"sends no message": framed(aerospike.TypeMessage, []byte{1}),
		"invents a row":    (&aerospike.Message{Timeout: 1}).Frame(),
	} {
		address, frames := impostor(t, func(n int32, _ []byte) []byte {
			if n < 3 {
				return first
			}
			return done
		})
		s.SetLeader(address)
		c.expect(aerospike.Timeout, add("s", 1, 1), name)
		require.EqualValues(t, 1, frames.Load(), "%s: a write in doubt is not repeated", name)
		c.expect(aerospike.OK, get("s", 1), "%s: a read is", name)
	}
}

func TestRowsAnsweredBeforeTheLeaderDiedStand(t *testing.T) {
	t.Parallel()
	s := serve(t, gatetest.Options{Follows: true})
	address, _ := impostor(t, func(int32, []byte) []byte { return (&aerospike.Message{Timeout: 1}).Frame() })
	s.SetLeader(address)
	answers, last := s.dial("root").stream(batch(add("s", 1, 1), add("s", 2, 1)))
	require.Equal(t, []uint8{aerospike.Timeout, aerospike.OK, aerospike.OK}, results(answers, last))
	require.EqualValues(t, 101, answers[1].Timeout, "the client's index")
}

func TestWriteWaitsForAnElection(t *testing.T) {
	leader, follower := pair(t)
	c := follower.dial("root")
	follower.SetLeader("")
	hasty := add("s", 1, 100)
	hasty.Timeout = 30
	c.expect(aerospike.Timeout, hasty)

	deposed, _ := impostor(t, func(int32, []byte) []byte {
		follower.SetLeader(leader.self.Address)
		return append((&aerospike.Message{Result: aerospike.Unavailable}).Frame(), lastFrame...)
	})
	follower.SetLeader(deposed)
	c.expect(aerospike.OK, add("s", 1, 1))
	require.Equal(t, 1, number(c.call(get("s", 1))))
}

// The connection to the leader breaks after every few records.
func TestForwardedQueriesResume(t *testing.T) {
	leader, follower := pair(t)
	direct := leader.dial("root")
	all := direct.fill(30)
	leader.createIndex()
	follower.Set(setting.IndexesName, indexOfN(t))
	address, _ := impostor(t, func(_ int32, body []byte) (out []byte) {
		m, _, _ := aerospike.ParseMessage(body)
		records, _ := direct.stream(request{m})
		for i, r := range records {
			if out = append(out, r.Frame()...); i == 3 {
				return out
			}
		}
		return append(out, lastFrame...)
	})
	follower.SetLeader(address)
	c := follower.dial("root")
	require.ElementsMatch(t, all, c.numbers(scan("s")))
	require.ElementsMatch(t, all[5:26], c.numbers(between(5, 25)))
	require.Len(t, c.numbers(scan("s").with(aerospike.FieldMaxRecords, u64(10))), 10)
}

func TestForwardedReadRenewsOnlyForWhoMayWrite(t *testing.T) {
	leader, follower := pair(t)
	c, write, read := leader.dial("root"), add("s", 1, 1), get("s", 1)
	write.TTL, read.TTL = 1000, 100 // percent: due after a second
	expiry := int64(c.call(write).TTL) + aerospike.ExpiryEpochUnix
	leader.Await("the next second", func() bool { return expiry-time.Now().Unix() < 1000 })
	for _, user := range []string{"bob", "ada"} {
		follower.dial(user).expect(aerospike.OK, read)
		after := c.call(get("s", 1))
		require.Equal(t, user == "ada", int64(after.TTL)+aerospike.ExpiryEpochUnix > expiry, user)
		require.EqualValues(t, 1, after.Generation, "a renewal is no write of the client")
	}
}

// answering gives the rows of a batch these results.
func answering(results ...uint8) (frames []byte) {
	for i, result := range results {
		frames = append(frames, (&aerospike.Message{Result: result, Timeout: uint32(i)}).Frame()...)
	}
	return append(frames, lastFrame...)
}

// Rows that repeat a large one cost their sender 25 bytes each.
func TestRepeatedRowsAreForwardedInPieces(t *testing.T) {
	t.Parallel()
	s := serve(t, gatetest.Options{})
	address, frames := impostor(t, func(_ int32, body []byte) []byte {
		assert.Less(t, len(body), 2*forwardBytes)
		return nil
	})
	s.setPeers(Peer{NodeID: -1, Address: address})
	m := batch(add("s", 1, 1).with(aerospike.FieldNamespace, "elsewhere").op(bins.OpWrite, bins.ParticleBytes, "b", strings.Repeat("x", 100<<10)))
	repeated := "\x00\x00\x00\x00" + digestOf("s", 2) + string(rune(rowRepeats))
	rows := u64(100)[4:] + string(m.Fields.Get(aerospike.FieldBatch)[4:]) + strings.Repeat(repeated, 99)
	answers, _ := s.dial("root").stream(m.with(aerospike.FieldBatch, rows))
	require.Len(t, answers, 100)
	require.Positive(t, frames.Load())
}

// A server is elected while it takes the rows in: it refuses the first ones only.
func TestOvertakenWriteIsNotRepeated(t *testing.T) {
	leader, follower := pair(t)
	elected, _ := impostor(t, func(int32, []byte) []byte {
		follower.SetLeader(leader.self.Address)
		return answering(aerospike.Unavailable, aerospike.Unavailable, aerospike.OK)
	})
	follower.SetLeader(elected)
	c, m := follower.dial("root"), batch(add("s", 1, 1), add("s", 2, 1), remove("s", 1))
	m.Timeout = 60_000
	require.Equal(t, []uint8{aerospike.KeyBusy, aerospike.OK, aerospike.OK, aerospike.OK}, results(c.stream(m)))
	c.expect(aerospike.NotFound, get("s", 1))
}

func TestAttemptsInVainCostNoQuota(t *testing.T) {
	t.Parallel()
	s := serve(t, gatetest.Options{Follows: true})
	require.NoError(t, s.changeRules(auth.Change{Do: auth.DoAll, Steps: []auth.Change{
		{Do: auth.DoCreateRole, Role: "few", Rights: auth.Read, Quota: auth.QuotaChange{Reads: new(uint32(1))}},
		{Do: auth.DoGrant, User: "fay", Role: "few", Tables: "t"},
	}}))
	address, _ := impostor(t, func(n int32, _ []byte) []byte {
		if n < 5 {
			return nil
		}
		return answering(aerospike.OK)
	})
	s.SetLeader(address)
	s.dial("fay").expect(aerospike.OK, get("s", 1))
}

func TestMarkOfForwardingGivesNoRights(t *testing.T) {
	s, _ := alone(t)
	for _, user := range []string{"", "ada", "bob"} {
		s.dial(user).expect(aerospike.RoleViolation, add("secret", 1, 1).flags(0, 0, 0, aerospike.Info4Forwarded), user)
	}
}

// The deadline is far off, so that only the news of another leader can end the wait.
func TestFrozenLeaderIsLeftOnceAnotherIsKnown(t *testing.T) {
	t.Parallel()
	s := serve(t, gatetest.Options{Shards: 2, Follows: true})
	s.SetLeader(frozen(t, func([]byte) { s.SetLeader("127.0.0.1:1") }))
	one, _ := s.detached()
	commands, until := one.parsed(add("s", 1, 1), get("s", 2)), time.Now().Add(gatetest.Patience)
	one.forward(commands, nil, until)
	require.Positive(t, time.Until(until))
	require.True(t, slices.Equal(commands[1:], unanswered(commands)), "only the read may be repeated")
	require.Equal(t, aerospike.Timeout, commands[0].result())
}

func TestFrozenPeerIsLeftOnceGossipGivesItUp(t *testing.T) {
	s, _ := alone(t)
	s.setPeers(Peer{-1, frozen(t, func([]byte) { s.setPeers() })})
	one, _ := s.detached()
	until := time.Now().Add(gatetest.Patience)
	one.forward(one.parsed(get("s", 1).with(aerospike.FieldNamespace, "elsewhere")), nil, until)
	require.Positive(t, time.Until(until))
}

func TestAnswerOfALeaderCutAtEachByte(t *testing.T) {
	s, _ := alone(t)
	one, _ := s.detached()
	whole := answering(aerospike.OK, aerospike.NotFound, aerospike.WrongGeneration)
	address, _ := impostor(t, func(n int32, _ []byte) []byte { return whole[:n-1] })
	for n := range whole {
		rows := one.parsed(add("s", 1, 1), get("s", 2), remove("s", 3))
		one.forwardBatch(t.Context(), address, rows, nil, time.Now().Add(gatetest.Patience))
		for i, result := range []uint8{aerospike.OK, aerospike.NotFound, aerospike.WrongGeneration} {
			arrived := n >= (i+1)*len(lastFrame)
			if !arrived {
				result = aerospike.Timeout
			}
			require.Equal(t, result, rows[i].result(), "row %d, %d bytes", i, n)
			require.Equal(t, !arrived && i == 1, len(unanswered(rows[i:i+1])) == 1, "is row %d repeated after %d bytes", i, n)
		}
	}
}

func TestWriteThatWasNeverSentIsNotInDoubt(t *testing.T) {
	withPeers(t, func(t *testing.T, p *fakePeers) {
		rows := offline().parsed(add("s", 1, 1))
		(&session{front: p.Front}).forwardBatch(t.Context(), "1", rows, nil, time.Now().Add(time.Second))
		require.Len(t, unanswered(rows), 1)
	})
}

func TestSlowLeaderIsNotGivenUp(t *testing.T) {
	leader, follower := pair(t)
	one, _ := follower.detached()
	here, elsewhere := get("s", 1), get("s", 1).with(aerospike.FieldNamespace, "u")
	deposed := func(rows ...request) bool { return follower.deposed(leader.self.Address, one.parsed(rows...))() }
	require.False(t, deposed(here))
	follower.SetLeader("")
	require.True(t, deposed(here))
	require.False(t, deposed(here, elsewhere), "it may still answer for one of them")
}

func TestServerWithoutTheTableOffersAWriteUntilOneTakesIt(t *testing.T) {
	leader, follower := pair(t)
	empty := serve(t, gatetest.Options{Follows: true})
	empty.Drain()
	empty.setPeers(follower.self, leader.self, leader.self)
	empty.dial("ada").expect(aerospike.OK, add("s", 1, 1))
	empty.dial("bob").expect(aerospike.RoleViolation, add("s", 1, 1))
	require.Equal(t, 1, number(leader.dial("root").call(get("s", 1))))
}
