package httpapi

import (
	"context"
	"net/http"
	"time"

	"github.com/arionkv/arion/kv/feed/group"
	"github.com/arionkv/arion/replica/changefeed"
)

// coordinate sends an action, with the given ranges, to the coordinator of the consumer group. It retries
// while no leader is available.
func (r *feedRequest) coordinate(ctx context.Context, do group.Action, ranges group.Ranges) (group.Reply, error) {
	q := group.Request{Do: do, Group: r.cursor.Group, Worker: r.cursor.Worker, Epoch: r.cursor.Epoch, Ranges: ranges, Failure: r.failure}
	q.Owner, q.Lost = r.params["owner"], r.lost
	if do == group.Claim { // only a poll has the parameters of the filter
		q.Filter = group.FilterDigest(r.filter.Encoded(), r.departures)
	}
	a, err := retryUnavailable(ctx, func() (feedAnswer, error) {
		return r.callLeader(ctx, 0, &feedCall{Group: &changefeed.GroupCall{Table: r.id, Name: r.table, Request: q}})
	})
	if a.Reply.Missing {
		err = errNoGroup.because(
			"the table has no group %q: the group was deleted, or the table name now refers to a different table", q.Group)
	}
	return a.Reply, err
}

// claim commits the positions in the worker's cursor. It then replaces the cursor with the slot ranges that are
// currently assigned to the worker. If the consumer group does not exist and the worker sent no cursor, claim
// creates the group.
func (r *feedRequest) claim(ctx context.Context) (fenced bool, _ error) {
	reply, err := r.coordinate(ctx, group.Claim, r.cursor.Ranges)
	if reply.Missing && r.cursor.Epoch == 0 {
		if err = r.placeGroup(ctx, group.Create); err == nil {
			reply, err = r.coordinate(ctx, group.Claim, nil)
		}
	}
	if reply.OtherFilter {
		return false, errUnavailable.because("%v", group.ErrOtherFilter)
	}
	r.cursor.Epoch, r.cursor.Ranges = reply.Epoch, reply.Share
	return reply.Fenced, err
}

// placeGroup creates or resets the consumer group, depending on the given action. The group starts at the
// position that the request specifies.
func (r *feedRequest) placeGroup(ctx context.Context, do group.Action) error {
	start, err := r.startOfFeed(ctx)
	if err != nil && asFailure(err).Code == errChangesLost.Code {
		q := group.Request{Do: do, Group: r.cursor.Group, Owner: r.params["owner"]}
		listed, unlisted := r.coordinate(ctx, group.List, nil)
		if unlisted != nil || q.AlreadyCreated(listed.Groups) {
			return unlisted
		}
	}
	if err == nil {
		_, err = r.coordinate(ctx, do, start)
	}
	return err
}

// poll commits the changes that a worker has processed, and returns the next changes. While it waits for
// changes, it repeats the claim periodically, so that the wait does not let the lease expire or block other
// workers.
func (r *feedRequest) poll(ctx context.Context) error {
	fenced, err := r.claim(ctx)
	r.limit = r.cursor.Pace.adjust(r.limit, fenced, r.now())
	claimed := time.Now()
	for err == nil {
		err = r.await(ctx, time.Now().Add(min(group.Heartbeat, time.Until(r.waitEnd))))
		if len(r.changes) > 0 || !time.Now().Before(r.waitEnd) || err != nil && !isUnavailable(err) {
			break
		}
		_, err = r.claim(ctx)
		claimed = time.Now()
	}
	if err != nil && asFailure(err).Code == errChangesLost.Code {
		r.lost = true
		_, _ = r.coordinate(ctx, group.Leave, nil) // best effort: only makes the loss visible to operators
	}
	if err == nil && time.Since(claimed) > group.Lease/4 { // a slow read must not use up the worker's lease
		err = r.renew(ctx)
	}
	if err != nil {
		return err
	}
	r.cursor.Pace.note(len(r.changes), r.now())
	answer := r.answer()
	answer.Fenced = fenced
	writeList(r.w, http.StatusOK, &answer, &answer.Changes)
	return nil
}

// renew extends the worker's lease without committing any progress.
func (r *feedRequest) renew(ctx context.Context) error {
	reply, err := r.coordinate(ctx, group.Commit, nil)
	if reply.Fenced {
		return errUnavailable.because("the worker's share was reassigned while its changes were being read; try again")
	}
	return err
}

func (r *feedRequest) commit(ctx context.Context) error { return r.report(ctx, group.Commit) }

func (r *feedRequest) leave(ctx context.Context) error { return r.report(ctx, group.Leave) }

func (r *feedRequest) report(ctx context.Context, do group.Action) error {
	reply, err := r.coordinate(ctx, do, r.cursor.Ranges)
	if reply.Fenced {
		return errFenced
	}
	return r.noContent(err)
}

// noContent responds with 204 No Content if err is nil. It returns err.
func (r *feedRequest) noContent(err error) error {
	if err == nil {
		r.w.WriteHeader(http.StatusNoContent)
	}
	return err
}

// workerPace reduces the response size for a consumer group worker that is too slow: its slots were reassigned
// while it was still processing a response. With full-size responses, two slow workers could keep taking over
// each other's slots, and neither would ever commit.
type workerPace struct {
	Limit int `json:"limit,omitempty"` // 0 means the limit that the worker requested
	// Changes and AnsweredMS are the number of changes in the last response and the time it was sent. Both are
	// 0 if it had no changes.
	Changes    int   `json:"changes,omitempty"`
	AnsweredMS int64 `json:"answered,omitempty"`
}

// adjust returns the maximum number of changes for the next response. For a slow worker, it picks a number
// that should take half a lease to process.
func (p *workerPace) adjust(asked int, fenced bool, now time.Time) int {
	took := max(now.Sub(time.UnixMilli(p.AnsweredMS)), time.Millisecond)
	if p.Changes > 0 && (fenced || p.Limit > 0) {
		p.Limit = max(1, int(time.Duration(p.Changes)*group.Lease/2/took))
	}
	if p.Limit <= 0 || p.Limit >= asked {
		p.Limit = 0
		return asked
	}
	return p.Limit
}

func (p *workerPace) note(changes int, now time.Time) {
	p.Changes, p.AnsweredMS = changes, 0
	if changes > 0 {
		p.AnsweredMS = now.UnixMilli()
	}
}
