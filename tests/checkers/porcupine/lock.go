package main

import (
	"fmt"

	"github.com/anishathalye/porcupine"
)

// A grant is one client's share of a lock.
type grant struct {
	grantID
	exclusive bool
	released  bool  // a release succeeded; any other grant may expire at any time
	givenUp   int64 // when the holder began its release
}

// A lock is the state of one path's lock.
type lock struct {
	holders []*grant
	token   uint64 // of the last grant
	newest  uint64 // the highest token or revision of a fenced write; a new token must exceed it
}

type lockAction string

const (
	acquire lockAction = "acquire"
	release lockAction = "release"
	holds   lockAction = "holds" // the holder trusts its lock, or the cell accepts its token
	lost    lockAction = "lost"  // the cell refuses its token
)

type lockOp struct {
	action   lockAction
	grant    *grant
	revision uint64 // of a fenced write
	text     string
}

func (l lock) has(g *grant) bool {
	for _, holder := range l.holders {
		if holder == g {
			return true
		}
	}
	return false
}

func (l lock) without(g *grant) lock {
	var others []*grant
	for _, holder := range l.holders {
		if holder != g {
			others = append(others, holder)
		}
	}
	l.holders = others
	return l
}

// admit lets a grant in. Each holder that it conflicts with must have been able to expire.
func (l lock) admit(g *grant) (lock, bool) {
	if sharesToken := !g.exclusive && g.token == l.token; !sharesToken && g.token <= l.newest {
		return l, false
	}
	holders := []*grant{g}
	for _, holder := range l.holders {
		if !g.exclusive && !holder.exclusive {
			holders = append(holders, holder)
		} else if holder.released {
			return l, false
		}
	}
	l.holders, l.token = holders, g.token
	return l.raised(g.token), true
}

func (l lock) raised(revision uint64) lock {
	if revision > l.newest {
		l.newest = revision
	}
	return l
}

func (l lock) step(op lockOp) (lock, bool) {
	switch op.action {
	case acquire:
		return l.admit(op.grant)
	case release:
		return l.without(op.grant), l.has(op.grant)
	case holds:
		return l.raised(op.revision), l.has(op.grant)
	default:
		return l.without(op.grant), !l.has(op.grant) || !op.grant.released
	}
}

var lockModel = porcupine.Model{
	Init: func() interface{} { return lock{} },
	Step: func(state, input, _ interface{}) (bool, interface{}) {
		after, ok := state.(lock).step(input.(lockOp))
		return ok, after
	},
	Equal: func(one, other interface{}) bool {
		a, b := one.(lock), other.(lock)
		for _, holder := range a.holders {
			if !b.has(holder) {
				return false
			}
		}
		return len(a.holders) == len(b.holders) && a.token == b.token && a.newest == b.newest
	},
	DescribeOperation: func(input, _ interface{}) string { return input.(lockOp).text },
	DescribeState: func(state interface{}) string {
		text := "holders:"
		for _, holder := range state.(lock).holders {
			text += fmt.Sprintf(" client %d with token %d;", holder.client, holder.token)
		}
		return text
	},
}

// lockHistories has the operations of each lock. Each client must use only its own tokens.
func lockHistories(h *history) map[string][]porcupine.Operation {
	byPath, grants := map[string][]porcupine.Operation{}, map[grantID]*grant{}
	add := func(op lockOp, from, until int64) {
		byPath[op.grant.path] = append(byPath[op.grant.path],
			porcupine.Operation{ClientId: op.grant.client, Input: op, Call: from, Return: until})
	}
	for _, c := range h.calls {
		if token := c.results.number("grant"); token != 0 {
			g := &grant{grantID: grantID{c.client, c.path, token}, exclusive: c.args["exclusive"] != "", givenUp: never}
			grants[g.grantID] = g
			add(lockOp{action: acquire, grant: g, text: c.String()}, c.invoked, c.returned)
			continue
		}
		var op lockOp
		if c.op == "release" || c.op == "check" {
			op.grant = grants[grantID{c.client, c.path, c.args.number("generation")}]
		} else if c.args["guard"] != "" {
			op.grant = grants[grantID{c.client, c.args["guard"], c.args.number("guard-generation")}]
			op.revision = c.results.number("revision")
		}
		switch {
		case op.grant == nil:
		case c.op == "release":
			op.grant.givenUp = c.invoked
			if op.grant.released = c.outcome() == succeeded; op.grant.released {
				op.action = release
			}
		case c.outcome() == succeeded:
			op.action = holds
		case c.status == "STALE_SEQUENCER":
			op.action = lost
		}
		if op.action != "" {
			op.text = c.String()
			add(op, c.invoked, c.returned)
		}
	}
	for id, until := range h.trusted {
		if g := grants[id]; g != nil {
			if g.givenUp < until {
				until = g.givenUp
			}
			add(lockOp{action: holds, grant: g, text: fmt.Sprintf("trusts token %d until now", g.token)}, until, until)
		}
	}
	return byPath
}
