package coord

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"time"
)

// A step of a scheduled job is repeated for at most the ttl and this time. No
// session outlives a longer outage.
const stepPatience = time.Minute

// Once runs a scheduled job. It calls work under the lock of path, unless a
// replica has finished the current tick or a later one, and reports whether it
// has called work. The ticks are the multiples of period in Unix time.
//
// The node records the tick if work returns nil before its context ends.
// Otherwise a replica that waits, or calls later, runs work again. That also
// happens if this process dies between the end of work and the record.
//
// The options and errors are those of [Cell.WithLock], without [Shared] and
// [Limit]. With [Try], Once skips the tick if the lock is held.
func (c *Cell) Once(ctx context.Context, path string, period time.Duration, work func(context.Context, Grant) error, options ...LockOption) (ran bool, err error) {
	return c.once(ctx, path, "period_ms", period.Milliseconds(), work, options)
}

// OnceFor is like [Cell.Once] for the given tick, such as the time that a
// scheduler planned the run for. All replicas must give the same time.
func (c *Cell) OnceFor(ctx context.Context, path string, tick time.Time, work func(context.Context, Grant) error, options ...LockOption) (ran bool, err error) {
	return c.once(ctx, path, "tick_ms", tick.UnixMilli(), work, options)
}

func (c *Cell) once(ctx context.Context, path, name string, ms int64, work func(context.Context, Grant) error, options []LockOption) (ran bool, err error) {
	j := job{cell: c, called: time.Now().UnixMilli()}
	t, wrong := newTerms(path, map[string]any{}, options)
	switch {
	case wrong != nil:
	case ms <= 0:
		wrong = invalid("%s: must be positive", name)
	case t.fields["shared"] != nil || t.fields["limit"] != nil:
		wrong = invalid("shared, limit: a scheduled job needs an exclusive lock")
	}
	if wrong != nil {
		return false, wrong.about(path)
	}
	caller, s := c.beginStanding(ctx)
	defer c.endStanding(s)
	cl, err := c.acquire(ctx, t, newRetrier())
	if errors.Is(err, ErrLockHeld) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	settled := false // the tick is skipped or recorded, so a later loss does not matter
	_, err = cl.hold(ctx, func(ctx context.Context, g Grant) error {
		tick, err := j.check(ctx, g, name, ms)
		if settled = err == nil && tick == 0; err != nil || settled {
			return err
		}
		if err := stopped(ctx, g); err != nil {
			return err
		}
		g.Tick, ran = time.UnixMilli(tick), true
		if err := work(ctx, g); err != nil {
			return err
		}
		if err := stopped(ctx, g); err != nil { // the work may have stopped half way
			return err
		}
		// The work has finished, so the end of ctx must not prevent the record.
		_, err = j.step(context.Background(), g, "record", "tick_ms", tick, http.StatusNoContent,
			func() error { return recordStopped(caller, g) })
		settled = err == nil
		return err
	})
	if settled {
		return ran, nil
	}
	return ran, err
}

// stopped returns why the work is told to stop, or nil.
func stopped(ctx context.Context, g Grant) error {
	if err := g.Err(); err != nil {
		return err
	}
	return ctx.Err()
}

// recordStopped returns why the record of finished work is given up, or nil.
// The session may outlive a silence, and the cell refuses the record if it has not.
func recordStopped(caller context.Context, g Grant) error {
	_, loss := g.lease.state()
	if loss == nil || caller.Err() == nil && (loss.Reason == CellSilent || loss.Reason == GatewaySilent) {
		return nil
	}
	return loss
}

// A job makes the requests of one call of Once. The gateway decides which tick is due.
type job struct {
	cell   *Cell
	called int64 // Unix milliseconds, from before the wait for the lock
}

// check returns the tick that is due, or 0.
func (j job) check(ctx context.Context, g Grant, name string, ms int64) (int64, error) {
	res, err := j.step(ctx, g, "check", name, ms, http.StatusOK, func() error { return stopped(ctx, g) })
	if err != nil {
		return 0, err
	}
	var answer struct {
		Tick *int64 `json:"tick_ms"`
	}
	if json.Unmarshal(res.body, &answer) != nil || answer.Tick == nil {
		return 0, j.cell.refusal(res).about(g.lease.path)
	}
	return *answer.Tick, nil
}

// step repeats its request through an outage, until stop returns an error. Both steps allow that.
func (j job) step(ctx context.Context, g Grant, route, name string, ms int64, success int, stop func() error) (response, error) {
	target := fmt.Sprintf("/v1/once/%s?sequencer=%s&called_ms=%d&%s=%d", route, url.QueryEscape(g.Sequencer), j.called, name, ms)
	for began, pauses := time.Now(), (backoff{}); ; {
		res, err := j.cell.send(ctx, request{method: http.MethodPost, target: target, timeout: g.lease.ttl})
		if err == nil && res.status == success {
			return res, nil
		}
		if err == nil {
			err = j.cell.refusal(res)
		}
		if !err.temporary() || time.Since(began) > g.lease.ttl+stepPatience {
			return response{}, err.about(g.lease.path)
		}
		j.cell.reportRetry(err.about(g.lease.path))
		pause(pauses.next(restartPause), ctx.Done())
		if err := stop(); err != nil {
			return response{}, err
		}
	}
}
