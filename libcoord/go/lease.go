package coord

import (
	"sync"
	"time"
)

// Timers stand still during a suspend, so the clocks are read at least so often.
const clockInterval = 100 * time.Millisecond

// An instant is a reading of two clocks. The monotonic one stops during a
// suspend, and the wall clock can be set back. The one that has run further counts.
type instant struct{ monotonic, wall time.Time }

func now() instant {
	t := time.Now()
	return instant{t, t.Round(0)}
}

func (i instant) add(d time.Duration) instant {
	return instant{i.monotonic.Add(d), i.wall.Add(d)}
}

func (i instant) remaining() time.Duration {
	t := now()
	return shorter(i.monotonic.Sub(t.monotonic), i.wall.Sub(t.wall))
}

// A lease knows for how long a grant is safe, and warns once before that ends.
type lease struct {
	path        string
	ttl, margin time.Duration

	mu      sync.Mutex
	until   instant
	heard   instant // the latest answer of the gateway
	lost    *LostError
	ended   bool   // the work has returned
	warning func() // nil until the work starts
	timer   *time.Timer
}

// start has warning called at the loss, which may have happened already.
func (l *lease) start(warning func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.warning = warning
	if l.lost != nil {
		warning()
	}
	l.timer = time.AfterFunc(shorter(l.check()-l.margin, clockInterval), l.tick)
}

func (l *lease) tick() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if left := l.check(); l.lost == nil && !l.ended {
		l.timer.Reset(shorter(left-l.margin, clockInterval))
	}
}

// check warns if that is due, and returns the remaining time. l.mu is held.
func (l *lease) check() time.Duration {
	left := l.until.remaining()
	switch {
	case left > l.margin:
	case -l.heard.remaining() > l.ttl/5: // the gateway answers within a sixth
		l.warn(GatewaySilent, "the gateway has not answered in time, or this process was paused")
	default:
		l.warn(CellSilent, "the gateway does not hear from the cell")
	}
	return left
}

// warn keeps the first reason. l.mu is held.
func (l *lease) warn(reason Reason, text string) {
	if l.lost != nil || l.ended {
		return
	}
	l.lost = &LostError{Path: l.path, Reason: reason, Text: text}
	if l.warning != nil {
		l.warning()
	}
}

// update takes the answer to a renewal. A warning that was due comes first.
func (l *lease) update(a answer) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if a.State == stateLost {
		l.warn(a.Reason, a.Text)
	}
	l.check()
	l.heard = now()
	if l.lost == nil && a.until.remaining() > l.until.remaining() {
		l.until = a.until
	}
}

func (l *lease) state() (time.Duration, *LostError) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if left := l.check(); left > 0 && !l.ended {
		return left, l.lost
	}
	return 0, l.lost
}

// end returns the loss, if there was one during the work.
func (l *lease) end() *LostError {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.check()
	l.ended = true
	l.timer.Stop()
	return l.lost
}
