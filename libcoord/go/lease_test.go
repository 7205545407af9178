package coord

import (
	"context"
	"testing"
	"time"
)

// The scenarios in tests/e2e/clients cover the rest. They cannot move one clock alone.
func TestEitherClockEndsTheLease(t *testing.T) {
	past, future := now().add(-time.Hour), now().add(time.Hour)
	for name, until := range map[string]instant{
		"suspend":             {future.monotonic, past.wall},
		"wall clock set back": {past.monotonic, future.wall},
	} {
		l := &lease{ttl: defaultTTL, margin: time.Second, until: until, heard: past}
		l.update(answer{State: stateHeld, until: future})
		if g := (Grant{lease: l}); g.SafeFor() != 0 || g.Err() == nil {
			t.Errorf("%s: SafeFor() = %v, Err() = %v; want 0 and a loss", name, g.SafeFor(), g.Err())
		}
	}
}

// After a pause of the process, the work can run before the lease's timer does.
func TestTheContextEndsWithoutTheTimer(t *testing.T) {
	for name, hasEnded := range map[string]func(context.Context) bool{
		"Err": func(ctx context.Context) bool { return ctx.Err() != nil },
		"Done": func(ctx context.Context) bool {
			select {
			case <-ctx.Done():
				return true
			default:
				return false
			}
		},
	} {
		l := &lease{ttl: defaultTTL, margin: time.Second, until: now().add(time.Hour), heard: now()}
		cl := &claim{cell: New(""), grant: Grant{lease: l}, created: make(chan struct{}), ending: make(chan struct{})}
		close(cl.created)
		cl.cell.beginTask()
		lost, _ := cl.hold(context.Background(), func(ctx context.Context, _ Grant) error {
			before := hasEnded(ctx)
			l.mu.Lock()
			l.timer.Stop()
			l.until = now().add(-time.Second)
			l.mu.Unlock()
			if after := hasEnded(ctx); before || !after {
				t.Errorf("%s: has ended = %v before the pause and %v after it", name, before, after)
			}
			return nil
		})
		if !lost {
			t.Errorf("%s: no loss was reported", name)
		}
	}
}
