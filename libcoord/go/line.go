package coord

import (
	"context"
	"time"
)

// Further callers for the same lock wait in this process, where giving up costs nothing.
const maxLineClaims = 32

// A line joins the callers that wait for the same lock on the same terms.
//
// Its claims belong to no caller: each outcome goes to the oldest one that
// still waits. In a queue that is longer than its callers' deadlines, the first
// caller has nearly always just given up, so a claim of its own would waste the
// grant. A line never has more claims than callers. Cell.mu guards it.
type line struct {
	cell    *Cell
	terms   *terms
	claims  []*claim
	callers []*caller
	reached bool // the gateway has answered one of the claims
}

type lineKey struct {
	body      string
	margin    time.Duration
	unawaited bool
	try       *terms // a try must not get the refusal of an earlier one
}

type caller struct {
	ctx     context.Context
	outcome chan *claim
}

// awaitClaim returns a claim that is granted or has failed, or nil if ctx ends first.
func (c *Cell) awaitClaim(ctx context.Context, t *terms, retries *retrier) *claim {
	key := lineKey{body: string(t.body), margin: t.margin, unawaited: t.unawaited}
	if t.try {
		key.try = t
	}
	me := &caller{ctx, make(chan *claim, 1)}

	c.mu.Lock()
	l := c.lines[key]
	if l == nil {
		l = &line{cell: c, terms: t}
		c.lines[key] = l
	}
	l.callers = append(l.callers, me)
	l.advance()
	c.mu.Unlock()

	var outcome, surplus *claim
	select {
	case outcome = <-me.outcome:
	case <-ctx.Done():
	}

	c.mu.Lock()
	if len(me.outcome) > 0 {
		outcome = <-me.outcome
	}
	l.callers = without(l.callers, me)
	if len(l.claims) > len(l.callers) {
		surplus = l.claims[len(l.claims)-1]
		l.claims = without(l.claims, surplus)
	}
	if len(l.callers) == 0 && c.lines[key] == l {
		delete(c.lines, key)
	}
	retries.reached = retries.reached || l.reached
	c.mu.Unlock()

	if surplus != nil {
		surplus.end(giveUpWait)
	}
	return outcome
}

// settle notes that cl is granted or has failed.
func (l *line) settle(cl *claim) {
	l.cell.mu.Lock()
	defer l.cell.mu.Unlock()
	cl.settled = true
	l.reached = l.reached || cl.id != ""
	l.advance()
}

// advance hands the outcomes over, and makes the claims that are missing.
func (l *line) advance() {
	for _, cl := range l.claims {
		if !cl.settled {
			continue
		}
		for _, next := range l.callers {
			if next.ctx.Err() == nil {
				next.outcome <- cl
				l.callers, l.claims = without(l.callers, next), without(l.claims, cl)
				break
			}
		}
	}
	for len(l.claims) < len(l.callers) && len(l.claims) < maxLineClaims {
		l.claims = append(l.claims, l.cell.newClaim(l.terms, l.settle))
	}
}

// without returns a copy, so a loop over list is not disturbed.
func without[T comparable](list []T, unwanted T) []T {
	for i, element := range list {
		if element == unwanted {
			return append(list[:i:i], list[i+1:]...)
		}
	}
	return list
}
