package coord

import (
	"bufio"
	"bytes"
	"context"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"regexp"
	"sync"
	"time"
)

const (
	maxDirectIdle = 128  // further connections are closed after their request
	maxDirectBody = 2048 // the gateway may answer a larger request before it has read it all

	directIdleTimeout = 10 * time.Second
	sweepInterval     = 250 * time.Millisecond
)

var plainHost = regexp.MustCompile(`^[\w.:\[\]-]+$`)

// A direct makes the two requests of every lock: its claim and its release.
//
// http.Transport passes each request through two further goroutines, so that it
// can be cancelled. These requests are never cancelled, so the goroutine that
// makes one writes and reads the connection itself, at much less CPU time.
type direct struct {
	dial    func(ctx context.Context, network, address string) (net.Conn, error)
	address string
	prefix  string // of each target
	headers string // of each request

	mu        sync.Mutex
	idle      []*directConn // the most recently used is last
	willSweep bool
}

type directConn struct {
	net.Conn
	in     *bufio.Reader
	out    bytes.Buffer
	usedAt time.Time
}

// newDirect returns nil if the address or the platform needs http.Transport.
func (c *Cell) newDirect() *direct {
	u, err := url.Parse(c.base)
	if !canProbe || err != nil || u.Scheme != "http" || !plainHost.MatchString(u.Host) {
		return nil
	}
	d := &direct{dial: c.transport.DialContext, address: u.Host, prefix: u.EscapedPath(), headers: "Host: " + u.Host + "\r\n"}
	if u.Port() == "" {
		d.address = net.JoinHostPort(u.Hostname(), "80")
	}
	if c.token != "" {
		d.headers += "Authorization: Bearer " + c.token + "\r\n"
	}
	return d
}

func (d *direct) takes(r request) bool {
	return d != nil && r.isDirect && len(r.body) <= maxDirectBody
}

// roundTrip returns the answer and its whole body.
func (d *direct) roundTrip(r request) (*http.Response, []byte, error) {
	conn, err := d.start(r, time.Now().Add(r.timeout))
	if err != nil {
		return nil, nil, err
	}
	res, err := http.ReadResponse(conn.in, nil)
	for err == nil && res.StatusCode < http.StatusOK { // a proxy may send interim answers
		res, err = http.ReadResponse(conn.in, nil)
	}
	var body []byte
	if err == nil {
		body, err = readBody(res)
	}
	if err != nil || res.Close || len(body) == maxAnswerBytes || conn.in.Buffered() > 0 || !d.keep(conn) {
		conn.Close()
	}
	return res, body, err
}

// start sends the request. It tries another connection only if nothing was sent.
func (d *direct) start(r request, deadline time.Time) (*directConn, error) {
	for {
		conn, isNew := d.reuse(), false
		if conn == nil {
			ctx, cancel := context.WithDeadline(context.Background(), deadline)
			raw, err := d.dial(ctx, "tcp", d.address)
			cancel()
			if err != nil {
				return nil, err
			}
			conn, isNew = &directConn{Conn: raw, in: bufio.NewReader(raw)}, true
		}
		conn.SetDeadline(deadline)
		if !isNew && !isQuiet(conn.Conn) {
			conn.Close()
			continue
		}
		d.format(&conn.out, r)
		count, err := conn.Write(conn.out.Bytes())
		if err == nil {
			return conn, nil
		}
		conn.Close()
		if isNew || count > 0 {
			return nil, err
		}
	}
}

func (d *direct) format(out *bytes.Buffer, r request) {
	out.Reset()
	fmt.Fprintf(out, "%s %s%s HTTP/1.1\r\n%sContent-Length: %d\r\n", r.method, d.prefix, r.target, d.headers, len(r.body))
	r.header.Write(out)
	out.WriteString("\r\n")
	out.Write(r.body)
}

// reuse returns an idle connection, or nil.
func (d *direct) reuse() *directConn {
	d.mu.Lock()
	defer d.mu.Unlock()
	if len(d.idle) == 0 {
		return nil
	}
	conn := d.idle[len(d.idle)-1]
	d.idle = d.idle[:len(d.idle)-1]
	return conn
}

// keep makes the connection idle, and reports whether there was room for it.
func (d *direct) keep(conn *directConn) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	if len(d.idle) == maxDirectIdle {
		return false
	}
	conn.usedAt = time.Now()
	d.idle = append(d.idle, conn)
	if !d.willSweep {
		d.willSweep = true
		time.AfterFunc(sweepInterval, d.sweep)
	}
	return true
}

// sweep closes the idle connections that are old, or that the gateway has closed.
func (d *direct) sweep() {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, conn := range d.idle {
		if time.Since(conn.usedAt) > directIdleTimeout || !isQuiet(conn.Conn) {
			conn.Close()
			d.idle = without(d.idle, conn)
		}
	}
	if d.willSweep = len(d.idle) > 0; d.willSweep {
		time.AfterFunc(sweepInterval, d.sweep)
	}
}

func (d *direct) closeIdle() {
	if d == nil {
		return
	}
	for conn := d.reuse(); conn != nil; conn = d.reuse() {
		conn.Close()
	}
}
