package coord

import (
	"context"
	"math/rand"
	"time"
)

const (
	firstPause = 50 * time.Millisecond
	maxPause   = 2 * time.Second
)

// A backoff doubles its pauses up to a limit.
type backoff struct{ last time.Duration }

func (b *backoff) next(limit time.Duration) time.Duration {
	b.last = shorter(2*b.last+firstPause, limit)
	return b.last/2 + time.Duration(rand.Int63n(int64(b.last/2)))
}

// A retrier decides whether a waiting call goes on after a failure.
type retrier struct {
	backoff
	restart restart
	reached bool   // the gateway has answered this call, so its address is right
	trouble *Error // the latest failure, or nil
}

func newRetrier() *retrier { return &retrier{restart: newRestart()} }

func (r *retrier) succeeded() { *r = retrier{reached: true} }

// again pauses, and reports whether to try again. ctx may have ended by then.
func (r *retrier) again(ctx context.Context, c *Cell, path string, err *Error) bool {
	r.reached = r.reached || err.Code != ErrUnreachable
	r.trouble = err
	if !r.reached {
		return r.restart.await(ctx, c, path, err) || ctx.Err() != nil
	}
	if !err.temporary() {
		return false
	}
	c.reportRetry(err.about(path))
	limit := maxPause
	if err.Code == ErrUnreachable && c.resumes() {
		limit = restartPause
	}
	pause(r.next(limit), ctx.Done())
	return true
}

// againOnce is again for a try, which waits only for a restart. It would find
// the lock held by its own first request, unless the new gateway has ended that.
func (r *retrier) againOnce(ctx context.Context, c *Cell, path string, err *Error) bool {
	r.trouble = err
	return (err.unsent() || c.resumes()) && r.restart.await(ctx, c, path, err)
}

// pause reports whether d has passed before end was closed.
func pause(d time.Duration, end <-chan struct{}) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-timer.C:
		return true
	case <-end:
		return false
	}
}

func shorter(a, b time.Duration) time.Duration {
	if a < b {
		return a
	}
	return b
}
