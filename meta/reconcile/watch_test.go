package reconcile

import (
	"context"
	"errors"
	"io"
	"testing"
	"time"

	"github.com/sirupsen/logrus"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/track"
)

// watcher is a loop that nobody runs, with nodes that answer under an id or not at all.
type watcher struct {
	*Loop
	now    time.Time
	speaks int64 // id of the node that answers, 0 = none
	asked  int
}

func newWatcher() *watcher {
	w := &watcher{now: time.Unix(1000, 0)}
	log := logrus.New()
	log.SetOutput(io.Discard)
	now := func() time.Time { return w.now }
	w.Loop = New(Options{Caller: w, Tracker: track.New(time.Second, now), Log: logrus.NewEntry(log), Now: now})
	return w
}

func (w *watcher) Call(_ context.Context, _, _ string, _, result frame.Message) error {
	w.asked++
	if w.speaks == 0 {
		return errors.New("no answer")
	}
	result.(*arion.StatusResponse).Node = &arion.NodeEndpoint{NodeID: w.speaks}
	return nil
}

func (w *watcher) askAbout(id int64) map[int64]bool {
	w.ask(context.Background(), &catalog.Node{ID: id}, w.now)
	w.asks.wait()
	return w.confirmedDead(w.now)
}

// A silent node is dead only if it does not answer under its own id. The word counts for a while, and not against a report.
func TestConfirmedDeath(t *testing.T) {
	w := newWatcher()
	w.speaks = 1
	require.Empty(t, w.askAbout(1))
	w.now = w.now.Add(askAgain)
	w.speaks = 2 // another has its address
	require.Equal(t, map[int64]bool{1: true}, w.askAbout(1))
	require.Equal(t, map[int64]bool{1: true}, w.askAbout(1))
	require.Equal(t, 2, w.asked, "it was asked a moment ago")

	w.now = w.now.Add(deadFor + time.Second)
	require.Empty(t, w.confirmedDead(w.now))
	w.speaks = 0
	require.Len(t, w.askAbout(1), 1)
	w.o.Tracker.Synced(&arion.SyncRequest{Node: &arion.NodeEndpoint{NodeID: 1, Boot: 1}})
	require.Empty(t, w.confirmedDead(w.now), "it is back")
}

// One call at a time for each key, and a pause between two.
func TestCalls(t *testing.T) {
	c, now := newCalls[int](time.Second), time.Unix(1000, 0)
	require.True(t, c.begin(1, now))
	require.False(t, c.begin(1, now.Add(time.Minute)), "it still runs")
	require.True(t, c.begin(2, now))
	c.end(1)
	require.False(t, c.begin(1, now.Add(time.Second-1)))
	require.False(t, c.idle())
	c.end(2)
	require.True(t, c.idle())
	require.True(t, c.begin(1, now.Add(time.Second)))
	require.Len(t, c.last, 1, "2 does not matter any more")
}

// Each setting is read as it is shown, and goes back to what the configuration says.
func TestOptions(t *testing.T) {
	configured := DefaultKnobs(5 * time.Minute)
	for _, o := range AllOptions() {
		t.Run(o.Name, func(t *testing.T) {
			s := catalog.New()
			before := o.Text(configured.With(s))
			set := func(value string) {
				c, err := SetOption(o.Name, value)
				require.NoError(t, err)
				s, _ = s.Apply(s.Index+1, c)
			}
			value := "77"
			switch o.Name {
			case "replica_repair_delay":
				value = "1m17s"
			case "hide_contents":
				value = "on"
			}
			set(value)
			require.Equal(t, value, o.Text(configured.With(s)))
			set("default")
			require.Equal(t, before, o.Text(configured.With(s)))
			for _, bad := range []string{"", "-1", "many", "10000000000", "0.5s"} {
				_, err := SetOption(o.Name, bad)
				require.Error(t, err, bad)
			}
		})
	}
	_, err := SetOption("nothing", "1")
	require.ErrorContains(t, err, `there is no setting "nothing"`)
}
