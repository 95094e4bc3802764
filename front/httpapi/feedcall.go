package httpapi

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/internal/wait"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/feed/group"
	"github.com/arionkv/arion/replica/changefeed"
	"github.com/arionkv/arion/replica/gateway"
	"github.com/arionkv/arion/replica/route"
)

// The change feed is served by the shard leaders. A server that is not the leader forwards each call to the
// leader on behalf of its client.

const (
	feedTopic = "http-feed"
	// feedCallTimeout is the timeout for a call to one leader. It is short so that a slow leader does not use
	// up a worker's lease.
	feedCallTimeout = 2 * time.Second
	// pageTimeout replaces feedCallTimeout when reading a page, which may be large. The call ends early if the
	// server stops being the leader.
	pageTimeout = 8 * time.Second
	// lookUpEvery is the interval at which a request that cannot reach a leader checks whether its table has
	// been replaced.
	lookUpEvery = time.Second
	// feedRetry is the delay between retries while a shard has no leader.
	feedRetry = 100 * time.Millisecond
)

// feedCall is a change feed request to a shard leader. Either Follow or Group is set. It is sent between
// servers as JSON.
type feedCall struct {
	Identity []byte
	Follow   *changefeed.Follow
	Group    *changefeed.GroupCall
	// RawPage requests that the page be appended to the JSON reply after a newline, instead of being embedded
	// in it.
	RawPage bool
}

type feedAnswer struct {
	Changes changefeed.Changes
	Reply   group.Reply
	// Status is the HTTP status of Failure, or 0 if the call succeeded.
	Status  int
	Failure failure
}

// runFeedCall executes a feed call on this server. It returns immediately if there are no new changes.
func (h *Handler) runFeedCall(ctx context.Context, who *auth.Caller, c *feedCall) (a feedAnswer, err error) {
	switch {
	case c.Group != nil:
		c.Group.Who = who
		a.Reply, err = changefeed.Coordinate(ctx, h.gate, c.Group)
	case c.Follow != nil:
		atOnce, cancel := context.WithCancel(ctx)
		cancel()
		c.Follow.Who = who
		c.Follow.Afford = func(int) bool { return true } // the HTTP request reserves memory for the changes it uses
		a.Changes, err = changefeed.Read(atOnce, h.gate, *c.Follow)
	default:
		err = kv.ErrInvalid
	}
	return a, fromFeed(err)
}

// fromFeed is like fromGate, but for change feed calls. These are always safe to retry, so a timeout is
// reported as unavailable instead of as an unknown outcome.
func fromFeed(err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, kv.ErrOutdated):
		return errChangesLost.because("cannot resume the change feed; restart from a full copy, or reset the group: %v", err)
	case errors.Is(err, kv.ErrTimeout):
		return errUnavailable.because("%v; retry the request", err)
	}
	return fromGate(err)
}

// answerFeedCall handles a JSON-encoded feedCall from another server and returns the encoded reply.
func (h *Handler) answerFeedCall(question []byte) []byte {
	var c feedCall
	var a feedAnswer
	var who *auth.Caller
	err := json.Unmarshal(question, &c)
	if err == nil {
		who, err = h.delegates.Caller(c.Identity)
	}
	if err == nil {
		a, err = h.runFeedCall(context.Background(), who, &c)
	}
	if err != nil {
		f := asFailure(err)
		a = feedAnswer{Status: f.Status, Failure: f}
	}
	var page []byte
	if c.RawPage {
		page, a.Changes.Page = a.Changes.Page, nil
	}
	encoded, _ := json.Marshal(a) // cannot fail: the reply contains only numbers, strings and bytes
	return slices.Concat(encoded, []byte("\n"), page)
}

// replacedError means that the table's name now refers to a different table. It aborts the current attempt to
// serve a request.
type replacedError struct{ by *route.Description }

func (replacedError) Error() string { return "the name now refers to a different table" }

// callLeader makes one attempt to send c to the leader of slot. If no leader is available, this server may
// have missed a table swap or drop, so callLeader looks the table up again.
func (r *feedRequest) callLeader(ctx context.Context, slot uint32, c *feedCall) (feedAnswer, error) {
	a, err := r.sendCall(ctx, slot, c)
	if !isUnavailable(err) || time.Since(r.lookedUp) < lookUpEvery {
		return a, err
	}
	ctx, cancel := context.WithTimeout(ctx, lookUpEvery)
	defer cancel()
	t, missing := r.router.RefindTable(ctx, r.who, route.Named(r.table))
	switch {
	case errors.Is(missing, route.ErrNoTable):
		return a, fromGate(missing)
	case missing == nil && t.ID != r.id:
		return a, replacedError{t}
	}
	r.lookedUp = time.Now()
	return a, err
}

func (r *feedRequest) sendCall(ctx context.Context, slot uint32, c *feedCall) (a feedAnswer, _ error) {
	timeout := feedCallTimeout
	if c.Follow != nil && c.Follow.After != (feed.Position{}) {
		timeout = pageTimeout
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	leader := r.router.ShardAt(r.id, uint16(slot)).Leader
	switch {
	case leader == "":
		return r.runFeedCall(ctx, r.who, c)
	case slices.Contains(r.silent, leader):
		return a, errUnavailable.because("server %s is not responding; try again", leader)
	}
	c.Identity, c.RawPage = r.who.AppendIdentity(nil), true
	question, err := json.Marshal(c)
	if err != nil {
		return a, err
	}
	stillLeads := func() bool { return r.router.ShardAt(r.id, uint16(slot)).Leader == leader }
	answer, err := r.router.AskWhile(ctx, leader, feedTopic, question, stillLeads)
	if errors.Is(err, kv.ErrTimeout) {
		r.silent = append(r.silent, leader)
	}
	if err != nil {
		return a, fromFeed(err)
	}
	answer, page, _ := bytes.Cut(answer, []byte("\n"))
	if err := json.Unmarshal(answer, &a); err != nil {
		return a, fmt.Errorf("failed to decode the reply from %s: %w", leader, err)
	}
	if len(page) > 0 {
		a.Changes.Page = page
	}
	if a.Failure.Status = a.Status; a.Status != 0 {
		return a, a.Failure
	}
	return a, nil
}

func isUnavailable(err error) bool { return err != nil && asFailure(err).Code == errUnavailable.Code }

// retryUnavailable retries attempt while it fails as unavailable, for example during a leader election. It gives up
// after gateway.CallTimeout.
func retryUnavailable[T any](ctx context.Context, attempt func() (T, error)) (T, error) {
	for end := time.Now().Add(gateway.CallTimeout); ; {
		v, err := attempt()
		if !isUnavailable(err) || time.Now().After(end) || !wait.Sleep(ctx, feedRetry) {
			return v, err
		}
	}
}
