package duplicate

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/toolapi"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/ops"
	"github.com/arionkv/arion/replica/record"
)

// withStanding is a destination that gives a fixed answer about its duplications.
type withStanding struct {
	remote
	standing string
	known    uint64
}

func (r withStanding) Duplicate(
	ctx context.Context, slot uint16, sender uint64, changes *kv.Duplicate,
) (toolapi.Duplicated, error) {
	d, err := r.remote.Duplicate(ctx, slot, sender, changes)
	d.Known, d.Notes = r.known, []byte(r.standing)
	return d, err
}

// The answers are literal, because they are those of release 1.4.0, which has neither Paired nor Filtered.
func TestLateCopyToThePreviousRelease(t *testing.T) {
	const alone = `{"Received":0,"Late":false,"OldCopy":false}`
	for _, tc := range []struct {
		standing            string
		known               uint64
		senderDuplicatesToo bool
		stops               lateError
	}{
		{standing: alone},
		{standing: alone, senderDuplicatesToo: true},
		{standing: alone, known: 5},
		{standing: alone, known: 5, senderDuplicatesToo: true, stops: errOtherDuplication},
		{standing: `{"Received":0,"Onward":true}`, stops: errOtherDuplication},
		{standing: `{"Received":0,"HeardMS":4000000000000}`, stops: errOtherDuplication},
		{standing: `{"Received":0,"HeardMS":1000}`},
		{standing: `{"Received":0,"Late":true,"OldCopy":true}`, known: 5, stops: errCopyInterrupted},
	} {
		inWorld(t, toArion, func(t *testing.T, w *world) {
			w.connectWith(func() (remote, error) { return withStanding{w, tc.standing, tc.known}, nil })
			if tc.senderDuplicatesToo {
				w.target.Latest = func() []setting.Duplication { return []setting.Duplication{toArion, {ID: 99}} }
			}
			w.run(time.Second)
			w.runner.Tick(nil)
			w.fill("waiting")
			time.Sleep(maxOwed + time.Hour)
			status := w.run(time.Second)
			if tc.stops == "" {
				require.Equal(t, w.records, w.there, tc)
				return
			}
			require.Equal(t, ops.DuplicationStopped, status.State, tc)
			require.Contains(t, status.Error, tc.stops, tc)
			require.Empty(t, w.there, tc)
		})
	}
}

func TestCopyLeavesLaterWritesToTheFeedButCarriesLaterTombstones(t *testing.T) {
	s := &sending{runner: &Runner{now: time.Now}, cursor: cursor{At: feed.Position{Version: 5}}}
	needsOnlyKey := func(version uint64, expire uint32) bool {
		return s.needsOnlyKey(version, &feed.Change{Kind: feed.Put, Key: stored(0), TimeMS: nowMS(), Expire: expire})
	}
	now := record.SecondsAt(nowMS())
	require.False(t, needsOnlyKey(5, 0))
	require.True(t, needsOnlyKey(6, 0))
	require.True(t, needsOnlyKey(6, now+3600))
	require.False(t, needsOnlyKey(6, now))
}

func TestAdviceRepeatsTheOptionsAndQuotesNames(t *testing.T) {
	s := &sending{status: ops.Duplication{Table: "ada's users"}}
	s.To = setting.Duplication{Metas: []string{"a:1", "b:1"}, Table: "t", Certs: "eu", Name: "dc$1", Filter: []byte{1}}
	require.Contains(t, s.afreshAdvice(),
		"`dup add 'ada'\\''s users' --to a:1,b:1 --as t --certs eu --name 'dc$1' --xdr_filter AQ==`")
}
