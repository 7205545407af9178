package coord

import (
	"context"
	"net"
	"sync/atomic"
)

// The context of an urgent request has a value under this key.
type urgentKey struct{}

// A dialer connects to the gateway. The name server can be silent for longer
// than a lease, so renewals and releases dial the address that the gateway's
// name had last. All other requests look the name up.
type dialer struct {
	known        atomic.Pointer[string] // IP address and port; nil before the first connection
	isRefreshing atomic.Bool
}

func connect(ctx context.Context, network, address string) (net.Conn, error) {
	return (&net.Dialer{Timeout: connectTimeout}).DialContext(ctx, network, address)
}

func (d *dialer) dial(ctx context.Context, network, address string) (net.Conn, error) {
	known := d.known.Load()
	if ctx.Value(urgentKey{}) == nil || known == nil || *known == address {
		return d.dialByName(ctx, network, address)
	}
	return d.dialFromMemory(ctx, network, address, *known)
}

// dialByName looks the name up, and remembers the address that has answered.
func (d *dialer) dialByName(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := connect(ctx, network, address)
	if err == nil {
		reached := conn.RemoteAddr().String()
		d.known.Store(&reached)
	}
	return conn, err
}

// dialFromMemory dials the known address. The gateway may have moved, so it
// also dials the name in the background, and takes that connection if it comes first.
func (d *dialer) dialFromMemory(ctx context.Context, network, address, known string) (net.Conn, error) {
	type outcome struct {
		conn net.Conn
		err  error
	}
	first, returned := make(chan outcome), make(chan struct{})
	defer close(returned)
	offer := func(conn net.Conn, err error) {
		select {
		case first <- outcome{conn, err}:
		case <-returned:
			if err == nil {
				conn.Close()
			}
		}
	}
	go func() { offer(connect(ctx, network, known)) }()
	if d.isRefreshing.CompareAndSwap(false, true) {
		go func() {
			defer d.isRefreshing.Store(false)
			if conn, err := d.dialByName(context.Background(), network, address); err == nil {
				offer(conn, nil)
			}
		}()
	}
	o := <-first
	return o.conn, o.err
}
