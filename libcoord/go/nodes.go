package coord

import (
	"context"
	"net/http"
	"net/url"
	"strconv"
	"strings"
)

// A Node is the content of a path.
type Node struct {
	Content []byte
	// Generation rises with each write; see [IfGeneration].
	Generation uint64
}

// A Child is a node in a listing.
type Child struct {
	Node
	Name string
	// Held says whether somebody holds its lock, or it is ephemeral. A service
	// instance is alive while its node is held, however it has registered.
	Held bool
}

// A Leader is the winner of an election. It tells where to send requests.
// Only a [Grant] tells a process that it may work.
type Leader struct {
	Value     string
	Token     uint64
	Sequencer string
}

// A Condition restricts a write.
type Condition func(*request)

// IfGeneration fails with [ErrBadGeneration] if the node was written since it
// had this generation, and with [ErrNoNode] if it was deleted.
func IfGeneration(generation uint64) Condition {
	return func(r *request) { r.header.Add("If-Match", `"`+strconv.FormatUint(generation, 10)+`"`) }
}

// IfAbsent makes [Cell.Put] fail with [ErrNodeExists] if the node exists.
func IfAbsent() Condition {
	return func(r *request) { r.header.Set("If-None-Match", "*") }
}

// IfHeld fails with [ErrStale] unless g is still held when the cell applies the write.
func IfHeld(g Grant) Condition {
	return func(r *request) { r.target += "&if_seq=" + url.QueryEscape(g.Sequencer) }
}

// Get reads a node. It fails with [ErrNoNode] if there is none.
func (c *Cell) Get(ctx context.Context, path string) (Node, error) {
	return nodes.get(ctx, c, path)
}

// Children lists the children of a node at one moment, sorted by name. It
// fails with [ErrNoNode] if there is no such node.
func (c *Cell) Children(ctx context.Context, path string) ([]Child, error) {
	return children.get(ctx, c, path)
}

// Leader returns the leader of the election at path. It fails with
// [ErrNoLeader] if there is none.
func (c *Cell) Leader(ctx context.Context, path string) (Leader, error) {
	return leaders.get(ctx, c, path)
}

// Put writes a node, and returns its new generation. It creates a missing node
// and its parents. After [ErrMaybeApplied], or if ctx has ended, the write may
// have been applied; a condition makes it safe to repeat.
func (c *Cell) Put(ctx context.Context, path string, content []byte, conditions ...Condition) (uint64, error) {
	res, err := c.write(ctx, path, request{method: http.MethodPut, body: content}, conditions)
	return generationOf(res), err
}

// Delete deletes a node that has no children. Its errors are those of [Cell.Put],
// [ErrNoNode] and [ErrNotEmpty].
func (c *Cell) Delete(ctx context.Context, path string, conditions ...Condition) error {
	_, err := c.write(ctx, path, request{method: http.MethodDelete}, conditions)
	return err
}

func (c *Cell) write(ctx context.Context, path string, r request, conditions []Condition) (response, error) {
	if err := checkPath(path); err != nil {
		return response{}, err.about(path)
	}
	r.target, r.header, r.timeout = "/v1/nodes/"+escapePath(path)+"?", http.Header{}, callTimeout
	for _, condition := range conditions {
		condition(&r)
	}
	return c.change(ctx, path, r, func(res response) bool {
		return res.status == http.StatusNoContent && r.method == http.MethodDelete ||
			res.status == http.StatusOK && generationOf(res) != 0
	})
}

// change makes a request that must not be applied twice.
func (c *Cell) change(ctx context.Context, path string, r request, isSuccess func(response) bool) (response, error) {
	restart := newRestart()
	res, err := c.send(ctx, r)
	for err != nil && err.unsent() && restart.await(ctx, c, path, err) && ctx.Err() == nil {
		res, err = c.send(ctx, r)
	}
	isUnsent := err != nil && err.unsent()
	if err == nil && isSuccess(res) {
		c.heard(res)
		return res, nil
	}
	if err == nil {
		err = c.refusal(res)
	}
	if err.Code == ErrUnreachable && ctx.Err() != nil {
		err.Err = ctx.Err()
	}
	// A proxy's 5xx leaves open whether it has passed the request on.
	if err.Code == ErrUnreachable && !isUnsent && (res.status == 0 || res.status >= 500) {
		err.Code = ErrMaybeApplied
	}
	return response{}, err.about(path)
}

// generationOf returns 0 if the ETag is not a gateway's. A proxy may have added W/.
func generationOf(r response) uint64 {
	generation, _ := strconv.ParseUint(strings.Trim(r.etag, `W/"`), 10, 64)
	return generation
}
