package main

import (
	"fmt"

	"github.com/anishathalye/porcupine"
)

// A node is the state of one path. A generation or instance is 0 until an answer shows it.
type node struct {
	exists, ephemeral    bool
	value                string
	generation, instance uint64
	newest               uint64 // the highest generation that the path has had
	revision             uint64 // the highest revision of the cell that an answer about the path has shown
}

// A nodeOp is what one call does to one path. A transaction's check comes before its write.
type nodeOp struct {
	*call
	steps []request
}

// can says whether a number of the state may be the wanted one. Wanting 0 means no condition.
func can(have, want uint64) bool {
	return want == 0 || have == 0 || have == want
}

// mayDiffer says whether a number of the state may be another than the wanted one.
func mayDiffer(have, want uint64) bool {
	return want != 0 && have != want
}

func (n node) deleted() node {
	return node{newest: n.newest, revision: n.revision}
}

// read returns the state with what the answer has shown of it.
func (n node) read(c *call) (node, bool) {
	generation, instance := c.results.number("content"), c.results.number("instance")
	if !n.exists || !can(n.generation, generation) || !can(n.instance, instance) ||
		generation < n.newest || c.op == "get" && c.results["value"] != n.value {
		return n, false
	}
	n.generation, n.instance, n.newest = generation, instance, generation
	return n, true
}

// apply carries out a request, if its conditions may hold. The revision is 0 if no answer named it.
func (n node) apply(r request, revision uint64) (node, bool) {
	generation, instance := r.args.number("generation"), r.args.number("instance")
	mayCreate := r.op == "create" || r.args["makes"] != "" && generation == 0 && instance == 0
	if !n.exists && !mayCreate || n.exists && r.op == "create" ||
		!can(n.generation, generation) || !can(n.instance, instance) {
		return n, false
	}
	switch r.op {
	case "generation":
		return n, true
	case "delete":
		return n.deleted(), true
	}
	if revision != 0 && (revision <= n.newest || revision <= n.revision) {
		return n, false
	}
	if !n.exists {
		n.exists, n.ephemeral, n.instance = true, r.args["ephemeral"] != "", revision
	}
	n.value, n.generation = r.args["value"], revision
	if revision != 0 {
		n.newest = revision
	}
	return n, true
}

// mayRefuse says whether the state explains the error.
func (n node) mayRefuse(r request, status string) bool {
	switch status {
	case "NO_NODE":
		return !n.exists
	case "NODE_EXISTS":
		return n.exists
	case "BAD_GENERATION":
		return mayDiffer(n.generation, r.args.number("generation"))
	default:
		return mayDiffer(n.instance, r.args.number("instance"))
	}
}

// step also requires that the cell's revision does not fall. An answer without one has 0.
func (n node) step(op nodeOp) (node, bool) {
	revision := op.results.number("revision")
	after, ok := n.answer(op, revision)
	if revision != 0 {
		after.revision, ok = revision, ok && revision >= n.revision
	}
	return after, ok
}

func (n node) answer(op nodeOp, revision uint64) (node, bool) {
	if op.outcome() == refused {
		return n, n.mayRefuse(op.steps[0], op.status)
	}
	if op.op == "get" || op.op == "stat" {
		return n.read(op.call)
	}
	after := n
	for _, r := range op.steps {
		var ok bool
		if after, ok = after.apply(r, revision); !ok {
			return n, op.outcome() == unknown
		}
	}
	return after, true
}

// nodeModel lets an ephemeral node vanish at any time, because its session may end.
var nodeModel = (&porcupine.NondeterministicModel{
	Init: func() []interface{} { return []interface{}{node{}} },
	Step: func(state, input, _ interface{}) (next []interface{}) {
		before := []node{state.(node)}
		if before[0].ephemeral {
			before = append(before, before[0].deleted())
		}
		for _, n := range before {
			if after, ok := n.step(input.(nodeOp)); ok {
				next = append(next, after)
			}
		}
		return next
	},
	DescribeOperation: func(input, _ interface{}) string { return input.(nodeOp).String() },
	DescribeState:     func(state interface{}) string { return fmt.Sprintf("%+v", state) },
}).ToModel()

// nodeRequests returns the requests of a call that say something about a node's content.
func nodeRequests(c *call, trustStale bool) []request {
	outcome := c.outcome()
	switch {
	case outcome == dropped || c.status == "STALE_SEQUENCER":
		return nil
	case c.op == "get" || c.op == "stat":
		if outcome == unknown || c.args["freshness"] == "2" && !trustStale {
			return nil
		}
	case c.op == "transaction" && outcome == refused:
		if failed := int(c.results.number("failed")); failed >= 1 && failed <= len(c.parts) {
			return c.parts[failed-1 : failed]
		}
		return nil
	case c.op == "transaction":
		return c.parts
	case c.op != "put" && c.op != "create" && c.op != "delete":
		return nil
	}
	return []request{c.request}
}

// nodeHistories has the operations of each path, except those whose value an election sets.
func nodeHistories(h *history, trustStale bool) map[string][]porcupine.Operation {
	byPath := map[string][]porcupine.Operation{}
	for _, c := range h.calls {
		steps := map[string][]request{}
		for _, r := range nodeRequests(c, trustStale) {
			steps[r.path] = append(steps[r.path], r)
		}
		for path := range steps {
			byPath[path] = append(byPath[path], porcupine.Operation{
				ClientId: c.client, Input: nodeOp{c, steps[path]}, Call: c.invoked, Return: c.returned})
		}
	}
	for _, c := range h.calls {
		if c.op == "acquire" && c.args["value"] != "" {
			delete(byPath, c.path)
		}
	}
	return byPath
}
