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

// The gateway's limit for one request. A longer wait joins the queue again.
const maxKeepWait = 50 * time.Second

// A Kept is a lock that the cell holds for a set time. Nothing renews it, and
// nothing stops your work when it ends.
type Kept struct {
	// Token is the fencing token.
	Token uint64
	// Sequencer names the lock in [Cell.Renew] and [Cell.Unlock], also in another process.
	Sequencer string
}

// Keep waits for the lock of path, and has the cell hold it for d, even if this
// process ends. It takes the options [Try], [MaxWait] and [Note]. After
// [ErrMaybeApplied], the lock may be kept until d has passed.
func (c *Cell) Keep(ctx context.Context, path string, d time.Duration, options ...LockOption) (Kept, error) {
	t := &terms{fields: map[string]any{"path": path, "keep_ms": d.Milliseconds()}}
	for _, option := range options {
		option.apply(t)
	}
	if err := checkPath(path); err != nil {
		return Kept{}, err.about(path)
	}
	if t.try {
		return c.keepWithin(ctx, path, t.fields, 0)
	}
	for end := time.Now().Add(t.wait); t.wait == 0 || time.Until(end) > 0; {
		wait := maxKeepWait
		if t.wait > 0 {
			wait = shorter(wait, time.Until(end)+time.Millisecond)
		}
		if kept, err := c.keepWithin(ctx, path, t.fields, wait); !errors.Is(err, ErrLockHeld) {
			return kept, err
		}
	}
	return Kept{}, &Error{Path: path, Code: ErrTimeout, Text: "the lock was not granted in time"}
}

func (c *Cell) keepWithin(ctx context.Context, path string, fields map[string]any, wait time.Duration) (Kept, error) {
	fields["wait_ms"] = wait.Milliseconds()
	body, err := json.Marshal(fields)
	if err != nil {
		return Kept{}, invalid("%v", err).about(path)
	}
	return c.keep(ctx, path, request{method: http.MethodPost, target: "/v1/kept", body: body,
		header: http.Header{"Content-Type": {"application/json"}}, timeout: wait + callTimeout})
}

func (c *Cell) keep(ctx context.Context, subject string, r request) (kept Kept, err error) {
	_, err = c.change(ctx, subject, r, func(res response) bool {
		return res.status == http.StatusOK && json.Unmarshal(res.body, &kept) == nil && kept.Sequencer != ""
	})
	return kept, err
}

// Renew moves the end of a kept lock to d from now, which may be sooner than
// before. It fails with [ErrStale] if the lock has ended.
func (c *Cell) Renew(ctx context.Context, sequencer string, d time.Duration) error {
	target := fmt.Sprintf("%s&keep_ms=%d", keptTarget(sequencer), d.Milliseconds())
	_, err := c.keep(ctx, sequencer, request{method: http.MethodPost, target: target, timeout: callTimeout})
	return err
}

// Unlock releases a kept lock. It fails with [ErrStale] if the lock has ended.
func (c *Cell) Unlock(ctx context.Context, sequencer string) error {
	_, err := c.change(ctx, sequencer, request{method: http.MethodDelete, target: keptTarget(sequencer), timeout: callTimeout},
		func(res response) bool { return res.status == http.StatusNoContent })
	return err
}

func keptTarget(sequencer string) string { return "/v1/kept?sequencer=" + url.QueryEscape(sequencer) }
