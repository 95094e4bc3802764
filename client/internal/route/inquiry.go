package route

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/arionkv/arion/client/internal/timeouts"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/internal/mux"
	"github.com/arionkv/arion/internal/retry"
)

// ErrUnanswered: a server may have acted on the request.
var ErrUnanswered = errors.New("the request was sent and not answered")

// Unanswered marks the failure of a call unless the request surely stayed here.
func Unanswered(err error) error {
	if errors.Is(err, mux.ErrNotSent) {
		return err
	}
	return fmt.Errorf("%w: %w", ErrUnanswered, err)
}

// inquiry takes one request from meta server to meta server until an answer is final.
// Only send runs on other goroutines.
type inquiry struct {
	metas   *Metas
	request []byte // never changed: connections copy what they have to
	once    bool   // it goes on to another server only if the last one surely did nothing
	hedge   bool   // a slow server does not hold it up: the next is asked as well
	read    func(body []byte) verdict

	unanswered error // the first failure after which a server may have acted
}

// verdict is what an answer means. The zero value is success.
type verdict struct {
	err      error
	retry    bool   // ask another server
	referral string // this one, if set
}

// answer is what came back from a server.
type answer struct {
	addr  string
	reply mux.Reply
	err   error
}

// rejectionGrace is how long the other meta servers have to accept a login that one of them has rejected. That one may
// not know a new password yet.
const rejectionGrace = time.Second

// loginVerdict collects what the servers of one round have said about the client's login.
type loginVerdict struct {
	rejection error
	at        time.Time // of the first rejection
	admitted  bool
}

func (l *loginVerdict) note(a answer, failure error) {
	l.admitted = l.admitted || a.err == nil
	if code.Of(a.err) == code.Unauthenticated && l.rejection == nil {
		l.rejection, l.at = failure, time.Now()
	}
}

func (l *loginVerdict) rejected() bool { return l.rejection != nil && !l.admitted }

// run makes rounds until one is final or ctx ends.
func (q *inquiry) run(ctx context.Context) error {
	backoff := retry.Backoff{Min: pauseMin, Max: pauseMax, Spread: retry.Jitter}
	for {
		v := q.round(ctx)
		if !v.retry {
			return q.withDoubt(v.err)
		}
		if !backoff.Wait(ctx) {
			return fmt.Errorf("%w: no meta server responded: %w", ctx.Err(), q.withDoubt(v.err))
		}
	}
}

// withDoubt keeps a failure from hiding that an earlier try may have taken effect.
func (q *inquiry) withDoubt(err error) error {
	if err == nil || q.unanswered == nil || errors.Is(err, ErrUnanswered) {
		return err
	}
	return fmt.Errorf("%w; earlier attempt: %w", err, q.unanswered)
}

// round asks each known server at most once, and those that they refer to. Without hedge only one
// attempt is outstanding at a time. Attempts that are still open at the end are cancelled and
// waited for, so no goroutine outlives the round.
func (q *inquiry) round(ctx context.Context) (last verdict) {
	ctx, cancel := context.WithCancel(ctx)
	answers := make(chan answer)
	todo, asked, open := q.metas.order(), map[string]bool{}, 0
	askNext := func() {
		if i := slices.IndexFunc(todo, func(addr string) bool { return !asked[addr] }); i >= 0 {
			addr := todo[i]
			asked[addr] = true
			open++
			go func() { answers <- q.send(ctx, addr) }()
		}
	}
	defer func() {
		for cancel(); open > 0; open-- {
			<-answers
		}
	}()
	known := false // some server may have the call; if none has, asking again would not help
	var login loginVerdict
	var busy []string
	for askNext(); open > 0; {
		var late <-chan time.Time
		if q.hedge {
			late = time.After(hedgeAfter)
		}
		select {
		case <-late:
			if login.rejected() && time.Since(login.at) > rejectionGrace {
				return verdict{err: login.rejection}
			}
			// A server answers busy once when a login is revoked, and a silent server must not delay its next answer.
			for _, addr := range busy {
				delete(asked, addr)
				todo = append(slices.DeleteFunc(todo, func(other string) bool { return other == addr }), addr)
			}
			busy = nil
			askNext()
		case a := <-answers:
			open--
			if last = q.take(a); !last.retry {
				return last
			}
			known = known || code.Of(last.err) != code.HandlerNotFound
			if code.Of(last.err) == code.Busy {
				busy = append(busy, a.addr)
			} else {
				login.note(a, last.err)
			}
			if last.referral != "" && len(asked) < maxMetas {
				todo = slices.Insert(todo, 0, last.referral)
			}
			if open == 0 || last.referral != "" {
				askNext()
			}
		}
	}
	if login.rejected() { // further rounds would only turn the denial into a timeout
		return verdict{err: login.rejection}
	}
	last.retry = known
	return last
}

// send makes one attempt. For a request that must not be repeated, a failure after the connection
// was verified is reported as code.NetworkFailure, which judge treats as final.
func (q *inquiry) send(ctx context.Context, addr string) answer {
	a := answer{addr: addr}
	if !q.once {
		if a.reply, a.err = q.metas.pool.Call(ctx, addr, q.request); a.err != nil {
			a.err = Unanswered(a.err)
		}
		return a
	}
	// A ping goes first, so that a server that is gone costs no unknown outcome.
	c, err := q.metas.pool.Connect(ctx, addr)
	if err != nil {
		a.err = err
	} else if a.reply, err = c.Call(ctx, q.request); err != nil {
		a.err = &code.Error{Code: code.NetworkFailure, Hint: err.Error()}
		if errors.Is(err, context.DeadlineExceeded) {
			a.err = timeouts.Mark(a.err)
		}
	}
	return a
}

// take judges an answer. It remembers a successful server as the first to ask next time, and the
// first failure after which the request may have been executed.
func (q *inquiry) take(a answer) verdict {
	v := q.judge(a)
	if v.err == nil {
		q.metas.prefer(a.addr)
		return v
	}
	if v.retry {
		q.metas.troubled()
	}
	v.err = fmt.Errorf("meta server %s: %w", a.addr, v.err)
	if q.unanswered == nil && errors.Is(v.err, ErrUnanswered) {
		q.unanswered = v.err
	}
	return v
}

// judge decides whether an answer is final. Transport errors and errors in the reply header are
// classified here; the body of a successful reply is left to q.read.
func (q *inquiry) judge(a answer) verdict {
	if a.err != nil {
		mayHaveRunOnce := q.once && code.Of(a.err) == code.NetworkFailure
		return verdict{err: a.err, retry: !mayHaveRunOnce && !errors.Is(a.err, mux.ErrClosed)}
	}
	if a.reply.OK() {
		return q.read(a.reply.Body)
	}
	c, _ := code.Parse(string(a.reply.Error))
	v := verdict{err: &code.Error{Code: c}, retry: notLeading(c) || c == code.HandlerNotFound}
	if !q.once && c.Class() != code.ClassPermanent {
		v.retry = true
	}
	if c.Class() == code.ClassUnknownOutcome {
		v.err = Unanswered(v.err)
	}
	return v
}
