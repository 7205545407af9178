package coord

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"time"
)

// The gateway answers a watch after this time even without a change.
const watchWait = 20 * time.Second

// Watch calls f with the node at path, and again after each change. The node
// is nil while it is missing. Watch may skip versions, but never the latest,
// and it outlasts restarts of the gateway and the cell. It returns when ctx
// ends, when f returns an error, when the cell refuses the watch, or at [Cell.Close].
func (c *Cell) Watch(ctx context.Context, path string, f func(*Node) error) error {
	return nodes.watch(ctx, c, path, f)
}

// WatchChildren is like [Cell.Watch] for the children of a node, with their
// contents and whether they are held. A missing node has no children.
func (c *Cell) WatchChildren(ctx context.Context, path string, f func([]Child) error) error {
	return children.watch(ctx, c, path, func(list *[]Child) error {
		if list == nil {
			return f(nil)
		}
		return f(*list)
	})
}

// WatchLeader is like [Cell.Watch] for the leader of an election, which is nil
// while nobody leads.
func (c *Cell) WatchLeader(ctx context.Context, path string, f func(*Leader) error) error {
	return leaders.watch(ctx, c, path, f)
}

// A view is something about a path that can be read and watched.
type view[T any] struct {
	route   string
	missing Error
	decode  func(response) (T, error)
}

var noNode = Error{Code: ErrNoNode, Text: "there is no such node"}

var nodes = view[Node]{"/v1/nodes/", noNode, func(r response) (Node, error) {
	return Node{Content: r.body, Generation: generationOf(r)}, nil
}}

var children = view[[]Child]{"/v1/children/", noNode, func(r response) ([]Child, error) {
	var body struct {
		Children []struct {
			Name, Content string
			Binary        []byte `json:"content_base64"`
			Generation    uint64 `json:"content_generation"`
			Held          bool
		}
	}
	err := json.Unmarshal(r.body, &body)
	list := make([]Child, len(body.Children))
	for i, child := range body.Children {
		list[i] = Child{Node{append(child.Binary, child.Content...), child.Generation}, child.Name, child.Held}
	}
	return list, err
}}

var leaders = view[Leader]{"/v1/leaders/", Error{Code: ErrNoLeader, Text: "nobody leads"}, func(r response) (Leader, error) {
	var body struct {
		Leader
		Binary []byte `json:"value_base64"`
	}
	err := json.Unmarshal(r.body, &body)
	body.Value += string(body.Binary)
	return body.Leader, err
}}

// read returns the value, or nil if it is missing, and the ETag. With a known
// ETag it waits for another, and returns the known one if nothing has changed.
func (v view[T]) read(ctx context.Context, c *Cell, path, known string) (*T, string, *Error) {
	if err := checkPath(path); err != nil {
		return nil, "", err
	}
	r := request{method: http.MethodGet, target: v.route + escapePath(path), timeout: callTimeout}
	if known != "" {
		r.target += fmt.Sprintf("?wait_ms=%d", watchWait.Milliseconds())
		r.header = http.Header{"If-None-Match": {known}}
	}
	res, err := c.send(ctx, r)
	switch {
	case err != nil:
		return nil, "", err
	case res.status == http.StatusNotModified && known != "":
		c.heard(res)
		return nil, known, nil
	case res.status == http.StatusNotFound && res.etag == `"0"`:
		c.heard(res)
		return nil, res.etag, nil
	case res.status == http.StatusOK && generationOf(res) != 0:
		if value, err := v.decode(res); err == nil {
			c.heard(res)
			return &value, res.etag, nil
		}
	}
	return nil, "", c.refusal(res)
}

func (v view[T]) get(ctx context.Context, c *Cell, path string) (T, error) {
	var none T
	restart := newRestart()
	value, _, err := v.read(ctx, c, path, "")
	for err != nil && restart.await(ctx, c, path, err) {
		value, _, err = v.read(ctx, c, path, "")
	}
	switch {
	case err != nil && ctx.Err() != nil && restart.last != 0:
		err.Err = ctx.Err() // the time has passed without a gateway
		return none, err.about(path)
	case err != nil && ctx.Err() != nil:
		return none, ctx.Err()
	case err != nil:
		return none, err.about(path)
	case value == nil:
		return none, v.missing.about(path)
	default:
		return *value, nil
	}
}

func (v view[T]) watch(ctx context.Context, c *Cell, path string, f func(*T) error) error {
	return c.untilClose(ctx, path, func(ctx context.Context) error { return v.follow(ctx, c, path, f) })
}

func (v view[T]) follow(ctx context.Context, c *Cell, path string, f func(*T) error) error {
	retries := newRetrier()
	for known := ""; ; {
		value, tag, err := v.read(ctx, c, path, known)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		if err != nil {
			if !retries.again(ctx, c, path, err) {
				return err.about(path)
			}
			continue
		}
		retries.succeeded()
		if tag != known {
			if err := f(value); err != nil {
				return err
			}
		}
		known = tag
	}
}
