package coord

import (
	"context"
	"time"
)

const (
	restartWait  = 10 * time.Second // of a call without a time limit
	restartPause = 250 * time.Millisecond
)

// What the latest answer has shown of the gateway.
const (
	neverReached int32 = iota
	wasReached
	resumesClaims // it runs with --state-dir
)

// heard notes an answer that is a gateway's.
func (c *Cell) heard(r response) {
	if r.resumes {
		c.contact.Store(resumesClaims)
	} else {
		c.contact.Store(wasReached)
	}
}

func (c *Cell) resumes() bool { return c.contact.Load() == resumesClaims }

// A restart decides whether a call waits for a gateway that does not answer it.
type restart struct {
	backoff
	began time.Time // of the call
}

func newRestart() restart { return restart{began: time.Now()} }

// await pauses, and reports whether to try again. ctx may have ended by then.
func (r *restart) await(ctx context.Context, c *Cell, path string, err *Error) bool {
	_, isLimited := ctx.Deadline()
	waits := isLimited && c.contact.Load() != neverReached || c.resumes() && time.Since(r.began) < restartWait
	if err.Code != ErrUnreachable || !waits || ctx.Err() != nil {
		return false
	}
	c.reportRetry(err.about(path))
	pause(r.next(restartPause), ctx.Done())
	return true
}
