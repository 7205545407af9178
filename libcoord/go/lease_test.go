package coord

import (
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
