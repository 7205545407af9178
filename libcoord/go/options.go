package coord

import (
	"encoding/json"
	"time"
)

const (
	defaultTTL = 12 * time.Second
	minTTL     = 2 * time.Second
	maxTTL     = time.Minute
)

// terms are what a caller asks of a lock.
type terms struct {
	path              string
	try, unawaited    bool
	ttl, margin, wait time.Duration
	fields            map[string]any // of the gateway's request
	body              []byte
}

// A LockOption changes how [Cell.WithLock] or [Cell.Lead] takes its lock.
type LockOption interface{ apply(*terms) }

type lockOption func(*terms)

func (o lockOption) apply(t *terms) { o(t) }

var (
	// Try fails with [ErrLockHeld] instead of waiting for a holder.
	Try LockOption = lockOption(func(t *terms) { t.try = true })

	// Shared takes the lock together with other shared holders.
	Shared LockOption = lockOption(func(t *terms) { t.fields["shared"] = true })

	// Transient removes the lock's node with its last holder. Use it for paths
	// that are locked only once, such as one for each order.
	Transient LockOption = lockOption(func(t *terms) { t.fields["transient"] = true })

	// AsyncRelease makes the call return when the gateway has the release, and not
	// when the cell has applied it. The sequencer then stays valid for a moment.
	AsyncRelease LockOption = lockOption(func(t *terms) { t.unawaited = true })
)

// Limit makes the lock a semaphore with n permits. All callers must give the same n.
func Limit(n int) LockOption {
	return lockOption(func(t *terms) { t.fields["limit"] = n })
}

// MaxWait fails with [ErrTimeout] if the lock is not granted within d. Unlike
// a deadline of the context, it does not limit the work. MaxWait(0) is [Try].
func MaxWait(d time.Duration) LockOption {
	return lockOption(func(t *terms) { t.wait, t.try = d, t.try || d <= 0 })
}

// TTL sets how long the lock stays held after its holder has died: 2 to 60
// seconds, and by default 12.
func TTL(d time.Duration) LockOption {
	return lockOption(func(t *terms) { t.ttl = d })
}

// Margin sets how long before the end of the safe time the work is told to
// stop. The default is a sixth of the [TTL], and the limit is a quarter.
func Margin(d time.Duration) LockOption {
	return lockOption(func(t *terms) { t.margin = d })
}

// Delay keeps the lock unavailable for d longer if its holder dies.
func Delay(d time.Duration) LockOption {
	return lockOption(func(t *terms) { t.fields["delay_ms"] = d.Milliseconds() })
}

// Note says why a lock is kept, for those who list it. Only [Cell.Keep] takes it.
func Note(text string) LockOption {
	return lockOption(func(t *terms) { t.fields["note"] = text })
}

func newTerms(path string, fields map[string]any, options []LockOption) (*terms, *Error) {
	t := &terms{path: path, ttl: defaultTTL, fields: fields}
	for _, option := range options {
		option.apply(t)
	}
	if t.margin == 0 {
		t.margin = t.ttl / 6
	}
	if err := checkPath(path); err != nil {
		return nil, err
	}
	if t.ttl < minTTL || t.ttl > maxTTL {
		return nil, invalid("ttl: must be from %v to %v", minTTL, maxTTL)
	}
	if t.margin < 0 || t.margin > t.ttl/4 {
		return nil, invalid("margin: must be positive, and at most a quarter of the ttl of %v", t.ttl)
	}
	fields["path"], fields["try"], fields["ttl_ms"] = path, t.try, t.ttl.Milliseconds()
	body, err := json.Marshal(fields)
	if err != nil {
		return nil, invalid("%v", err)
	}
	t.body = body
	return t, nil
}
