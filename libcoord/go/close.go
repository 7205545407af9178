package coord

import (
	"context"
	"errors"
	"sync/atomic"
)

// A standing call is a campaign, a watch, or the retries of a job's record. It
// may last for a whole outage or longer, so Close ends it.
type standing struct {
	cancel   func()
	isClosed atomic.Bool
}

// Close ends the campaigns and watches that are running, which then return
// [ErrClosed]. The context of a leader's work ends. Close waits until the work
// under each lock has returned and the lock is released, so do not call it from
// that work. It then closes all connections.
func (c *Cell) Close() {
	c.mu.Lock()
	for s := range c.standing {
		s.isClosed.Store(true)
		s.cancel()
	}
	for c.tasksCount > 0 {
		c.idle.Wait()
	}
	c.mu.Unlock()
	c.transport.CloseIdleConnections()
}

// beginStanding returns a context that also ends at Close. The caller must call endStanding.
func (c *Cell) beginStanding(ctx context.Context) (context.Context, *standing) {
	inner, cancel := context.WithCancel(ctx)
	s := &standing{cancel: cancel}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.standing[s] = struct{}{}
	return inner, s
}

func (c *Cell) endStanding(s *standing) {
	s.cancel()
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.standing, s)
}

// untilClose runs call with a context that also ends at Close.
func (c *Cell) untilClose(ctx context.Context, path string, call func(context.Context) error) error {
	inner, s := c.beginStanding(ctx)
	defer c.endStanding(s)
	err := call(inner)
	if s.isClosed.Load() && ctx.Err() == nil && errors.Is(err, context.Canceled) {
		return &Error{Path: path, Code: ErrClosed, Text: "the client was closed"}
	}
	return err
}

// beginTask makes Close wait for endTask. c.mu is held.
func (c *Cell) beginTask() { c.tasksCount++ }

func (c *Cell) endTask() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.tasksCount--; c.tasksCount == 0 {
		c.idle.Broadcast()
	}
}
