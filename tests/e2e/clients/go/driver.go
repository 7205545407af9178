// The driver of the scenarios for Go; ../README.md has its protocol.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"strconv"
	"strings"
	"sync"
	"time"

	"coord.example/coord"
)

const stepTime = 50 * time.Millisecond

type order struct {
	ID, Op, Path, Value, Content, Note, Sequencer string
	Try, Shared, Transient, Watch                 bool
	Limit, Steps, Count                           int
	WaitMs                                        int64  `json:"wait_ms"`
	TTLMs                                         int64  `json:"ttl_ms"`
	MarginMs                                      int64  `json:"margin_ms"`
	AsyncRelease                                  bool   `json:"async_release"`
	KeepMs                                        int64  `json:"keep_ms"`
	PeriodMs                                      int64  `json:"period_ms"`
	TickMs                                        int64  `json:"tick_ms"`
	BlockMs                                       int64  `json:"block_ms"`
	IfGeneration                                  uint64 `json:"if_generation"`
	IfAbsent                                      bool   `json:"if_absent"`
	IfHeld                                        string `json:"if_held"`
}

type call struct {
	order
	cancel func()
	orders chan string
}

type fields = map[string]any

var (
	cell             = coord.New("", coord.OnRetry(reportRetry))
	grants, contexts sync.Map
	output           sync.Mutex
)

func (c *call) report(event string, f fields) {
	output.Lock()
	defer output.Unlock()
	f["id"], f["event"] = c.ID, event
	if err := json.NewEncoder(os.Stdout).Encode(f); err != nil {
		panic(err)
	}
}

func reportRetry(err error) {
	if os.Getenv("REPORT_RETRIES") != "" {
		(&call{}).report("retry", describe(err, fields{}))
	}
}

func describe(err error, f fields) fields {
	var failure *coord.Error
	var lost *coord.LostError
	switch {
	case err == nil:
		return f
	case errors.As(err, &lost):
		f["error"], f["reason"] = string(coord.ErrLost), lost.Reason
	case errors.Is(err, context.Canceled):
		f["error"] = "CANCELLED"
	case errors.As(err, &failure):
		f["error"] = string(failure.Code)
	}
	f["text"] = err.Error()
	return f
}

func stateOf(g coord.Grant) fields {
	at := time.Now().UnixMilli()
	return describe(g.Err(), fields{"at": at, "token": g.Token, "tick_ms": g.Tick.UnixMilli(), "safe_ms": g.SafeFor().Milliseconds()})
}

func (c *call) options() []coord.LockOption {
	var options []coord.LockOption
	add := func(given bool, option coord.LockOption) {
		if given {
			options = append(options, option)
		}
	}
	add(c.Try, coord.Try)
	add(c.AsyncRelease, coord.AsyncRelease)
	add(c.Shared, coord.Shared)
	add(c.Transient, coord.Transient)
	add(c.Limit != 0, coord.Limit(c.Limit))
	add(c.WaitMs != 0, coord.MaxWait(millis(c.WaitMs)))
	add(c.TTLMs != 0, coord.TTL(millis(c.TTLMs)))
	add(c.MarginMs != 0, coord.Margin(millis(c.MarginMs)))
	add(c.Note != "", coord.Note(c.Note))
	return options
}

func millis(count int64) time.Duration { return time.Duration(count) * time.Millisecond }

func idle(context.Context, coord.Grant) error { return nil }

func (c *call) step(_ context.Context, g coord.Grant) error {
	for i := 0; i < c.Steps && g.Err() == nil; i++ {
		c.report("step", stateOf(g))
		time.Sleep(stepTime)
	}
	return nil
}

func (c *call) obey(ctx context.Context, g coord.Grant) error {
	time.Sleep(millis(c.BlockMs))
	grants.Store(c.ID, g)
	contexts.Store(c.ID, ctx)
	c.report("granted", stateOf(g))
	for ended := ctx.Done(); ; {
		select {
		case <-ended:
			ended = nil
			if g.Err() != nil {
				c.report("warned", stateOf(g))
			} else {
				c.report("cancelled", stateOf(g))
			}
		case op := <-c.orders:
			switch op {
			case "return":
				return nil
			case "throw":
				panic("thrown")
			case "look":
				c.report("state", stateOf(g))
			case "nest":
				c.report("nested", describe(cell.WithLock(ctx, c.Path, idle, coord.Try), fields{}))
			}
		}
	}
}

func (c *call) hold(ctx context.Context, work func(context.Context, coord.Grant) error) error {
	if c.Op == "lead" {
		return cell.Lead(ctx, c.Path, c.Value, work, c.options()...)
	}
	return cell.WithLock(ctx, c.Path, work, c.options()...)
}

func (c *call) once(ctx context.Context) (bool, error) {
	work := c.obey
	if c.Steps > 0 {
		work = c.step
	}
	if c.TickMs != 0 {
		return cell.OnceFor(ctx, c.Path, time.UnixMilli(c.TickMs), work, c.options()...)
	}
	return cell.Once(ctx, c.Path, millis(c.PeriodMs), work, c.options()...)
}

func (c *call) serve(ctx context.Context) error {
	for len(c.orders) == 0 {
		err := c.hold(ctx, func(ctx context.Context, _ coord.Grant) error {
			_, err := cell.Get(ctx, c.Path)
			time.Sleep(4 * stepTime)
			return err
		})
		if err != nil {
			return err
		}
		c.report("served", fields{})
	}
	return nil
}

func (c *call) conditions() []coord.Condition {
	var conditions []coord.Condition
	if c.IfGeneration != 0 {
		conditions = append(conditions, coord.IfGeneration(c.IfGeneration))
	}
	if c.IfAbsent {
		conditions = append(conditions, coord.IfAbsent())
	}
	if g, ok := grants.Load(c.IfHeld); ok {
		conditions = append(conditions, coord.IfHeld(g.(coord.Grant)))
	}
	return conditions
}

func showNode(node *coord.Node) any {
	if node == nil {
		return nil
	}
	return fields{"content": node.Content, "generation": node.Generation}
}

func showLeader(leader *coord.Leader) any {
	if leader == nil {
		return nil
	}
	return fields{"value": leader.Value, "token": leader.Token}
}

func showChildren(children []coord.Child) any {
	list := []fields{}
	for _, child := range children {
		list = append(list, fields{"name": child.Name, "content": append([]byte{}, child.Content...), "held": child.Held})
	}
	return list
}

func reporter[T any](c *call, show func(T) any) func(T) error {
	return func(value T) error {
		c.report("value", fields{"value": show(value)})
		return nil
	}
}

func (c *call) watch(ctx context.Context) error {
	switch c.Op {
	case "get":
		return cell.Watch(ctx, c.Path, reporter(c, showNode))
	case "leader":
		return cell.WatchLeader(ctx, c.Path, reporter(c, showLeader))
	default:
		return cell.WatchChildren(ctx, c.Path, reporter(c, showChildren))
	}
}

func (c *call) perform(ctx context.Context) (any, error) {
	if c.Watch {
		return nil, c.watch(ctx)
	}
	if c.Op == "once" {
		return c.once(ctx)
	}
	for c.Steps > 0 {
		c.report("round", describe(c.hold(ctx, c.step), fields{}))
		time.Sleep(4 * stepTime)
	}
	switch c.Op {
	case "get":
		node, err := cell.Get(ctx, c.Path)
		if errors.Is(err, coord.ErrNoNode) {
			return nil, nil
		}
		return showNode(&node), err
	case "leader":
		leader, err := cell.Leader(ctx, c.Path)
		if errors.Is(err, coord.ErrNoLeader) {
			return nil, nil
		}
		return showLeader(&leader), err
	case "children":
		children, err := cell.Children(ctx, c.Path)
		return showChildren(children), err
	case "put":
		return cell.Put(ctx, c.Path, []byte(c.Content), c.conditions()...)
	case "delete":
		return nil, cell.Delete(ctx, c.Path, c.conditions()...)
	case "keep":
		kept, err := cell.Keep(ctx, c.Path, millis(c.KeepMs), c.options()...)
		return fields{"token": kept.Token, "sequencer": kept.Sequencer}, err
	case "renew":
		return nil, cell.Renew(ctx, c.Sequencer, millis(c.KeepMs))
	case "unlock":
		return nil, cell.Unlock(ctx, c.Sequencer)
	case "serve":
		return nil, c.serve(ctx)
	case "inspect":
		g, _ := grants.Load(c.IfHeld)
		work, _ := contexts.Load(c.IfHeld)
		err := g.(coord.Grant).Err()
		return fields{"has_ended": err != nil && work.(context.Context).Err() != nil, "is_alarm": errors.Is(err, coord.ErrLost)}, nil
	case "cycles":
		var times []int64
		for len(times) < c.Count {
			began := time.Now()
			path := strings.ReplaceAll(c.Path, "#", strconv.Itoa(len(times)))
			if err := cell.WithLock(ctx, path, idle, c.options()...); err != nil {
				return nil, err
			}
			times = append(times, time.Since(began).Microseconds())
		}
		return times, nil
	case "close":
		cell.Close()
		return nil, nil
	default:
		return nil, c.hold(ctx, c.obey)
	}
}

func (c *call) run(ctx context.Context) {
	defer func() {
		if thrown := recover(); thrown != nil {
			c.report("done", fields{"error": "THROWN", "text": thrown})
		}
	}()
	result, err := c.perform(ctx)
	c.report("done", describe(err, fields{"result": result}))
}

func main() {
	calls := map[string]*call{}
	for input := json.NewDecoder(os.Stdin); ; {
		var o order
		if input.Decode(&o) != nil {
			return
		}
		if c := calls[o.ID]; c == nil {
			ctx, cancel := context.WithCancel(context.Background())
			calls[o.ID] = &call{o, cancel, make(chan string, 16)}
			go calls[o.ID].run(ctx)
		} else if o.Op == "cancel" {
			c.cancel()
		} else {
			c.orders <- o.Op
		}
	}
}
