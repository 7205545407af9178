package coord

import (
	"context"
	"errors"
	"time"
	"unicode/utf8"
)

// A Grant is the proof that a lock is held. Pass it to whatever needs the lock.
type Grant struct {
	// Token is the fencing token. It rises with each grant of the lock.
	Token uint64
	// Sequencer names this grant to the cell; see [IfHeld].
	Sequencer string
	// Tick is the scheduled time that the work of [Cell.Once] or [Cell.OnceFor]
	// runs for. Other grants have the zero time.
	Tick time.Time

	lease *lease
}

// SafeFor returns for how long nobody else can get the lock. It reads the
// clocks, so it is right after a pause or a suspend. After a loss it only
// counts down, and once the work has returned it is 0.
func (g Grant) SafeFor() time.Duration {
	if g.lease == nil {
		return 0
	}
	left, _ := g.lease.state()
	return left
}

// Err returns nil while the grant is held, and a [*LostError] once the lock is
// lost. Like SafeFor, it reads the clocks.
//
// If the work has returned without a loss, the error matches [ErrReleased] and
// not [ErrLost]. That stops goroutines that the work has left behind.
func (g Grant) Err() error {
	if g.lease == nil {
		return nil
	}
	switch left, lost := g.lease.state(); {
	case lost != nil:
		return lost
	case left == 0: // without a loss, only the end of the work takes the time away
		return &Error{Path: g.lease.path, Code: ErrReleased, Text: "the work has returned, and the lock is released"}
	default:
		return nil
	}
}

// WithLock waits for the lock of path, calls work, and releases the lock when
// work has returned or panicked. Waiters are served in order. The lock is not
// reentrant: a nested call for the same path waits like any other.
//
// The context of work ends with ctx, at a loss, and before the release. Its Err
// and Done read the clocks. A context derived from it can end late after a pause
// of the process, so check [Grant.Err] before each step.
//
// After a loss WithLock returns a [*LostError], even if work returns nil.
// Otherwise it returns what work returned. If ctx ends during the wait,
// WithLock leaves the queue and returns an error that matches ctx.Err().
func (c *Cell) WithLock(ctx context.Context, path string, work func(context.Context, Grant) error, options ...LockOption) error {
	t, invalid := newTerms(path, map[string]any{}, options)
	if invalid != nil {
		return invalid.about(path)
	}
	cl, err := c.acquire(ctx, t, newRetrier())
	if err != nil {
		return err
	}
	_, err = cl.hold(ctx, work)
	return err
}

// Lead campaigns in the election at path, and calls work whenever it has won.
// Others can read value, such as this process's address, with [Cell.Leader].
//
// The context of work ends as in [Cell.WithLock]. After a loss, Lead waits for
// work to return and campaigns again. If work returns without a loss, Lead
// resigns and returns the same error. It also returns when ctx ends, and at
// [Cell.Close].
func (c *Cell) Lead(ctx context.Context, path, value string, work func(context.Context, Grant) error, options ...LockOption) error {
	t, wrong := newTerms(path, map[string]any{"value": value}, options)
	if !utf8.ValidString(value) {
		wrong = invalid("value: must be UTF-8")
	}
	if wrong != nil {
		return wrong.about(path)
	}
	return c.untilClose(ctx, path, func(ctx context.Context) error { return c.campaign(ctx, t, work) })
}

func (c *Cell) campaign(ctx context.Context, t *terms, work func(context.Context, Grant) error) error {
	for retries := newRetrier(); ; {
		cl, err := c.acquire(ctx, t, retries)
		if err != nil {
			return err
		}
		lost, err := cl.hold(ctx, work)
		if !lost {
			return err
		}
		c.reportRetry(err)
	}
}

// acquire waits for claims until one is granted.
func (c *Cell) acquire(ctx context.Context, t *terms, retries *retrier) (*claim, error) {
	waiting := ctx
	if t.wait > 0 {
		var cancel func()
		waiting, cancel = context.WithTimeout(ctx, t.wait)
		defer cancel()
	}
	for waiting.Err() == nil {
		cl := c.awaitClaim(waiting, t, retries)
		if cl == nil {
			break
		}
		if cl.failure == nil {
			retries.succeeded()
			return cl, nil
		}
		cl.end(giveUpWait)
		again := retries.again
		if t.try {
			again = retries.againOnce
		}
		if !again(waiting, c, t.path, cl.failure) {
			return nil, cl.failure.about(t.path)
		}
	}
	if ctx.Err() != nil && retries.trouble == nil {
		return nil, ctx.Err()
	}
	err := &Error{Path: t.path, Code: ErrTimeout, Text: "the lock was not granted in time", Err: ctx.Err()}
	if retries.trouble != nil {
		err.Text += " (" + retries.trouble.Text + ")"
	}
	return nil, err
}

// hold runs the work, and ends the claim afterwards.
func (cl *claim) hold(ctx context.Context, work func(context.Context, Grant) error) (lost bool, err error) {
	ctx, cancel := context.WithCancel(ctx)
	cl.grant.lease.start(cancel)
	defer func() {
		loss := cl.grant.lease.end()
		cancel()
		cl.end(releaseWait)
		if loss == nil {
			return
		}
		report := *loss
		if !errors.Is(err, context.Canceled) && !errors.Is(err, loss) {
			report.Err = err
		}
		lost, err = true, &report
	}()
	return false, work(workContext{ctx, cl.grant.lease}, cl.grant)
}

// A workContext reads the clocks in Done and Err. After a pause of the process,
// the work can run before the lease's timer has ended the context.
type workContext struct {
	context.Context
	lease *lease
}

func (c workContext) Done() <-chan struct{} {
	c.lease.state()
	return c.Context.Done()
}

func (c workContext) Err() error {
	c.lease.state()
	return c.Context.Err()
}
