//go:build unix

package coord

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"sync/atomic"
	"testing"
	"time"
)

func serveDirect(t *testing.T, handler http.HandlerFunc) (*httptest.Server, *Cell) {
	server := httptest.NewServer(handler)
	cell := New(server.URL + "/behind a proxy")
	t.Cleanup(server.Close)
	t.Cleanup(cell.Close)
	return server, cell
}

func askDirect(cell *Cell, body string, timeout time.Duration) (string, *Error) {
	res, err := cell.send(context.Background(),
		request{method: http.MethodPost, target: "/v1/locks", body: []byte(body), timeout: timeout, isDirect: true})
	return string(res.body), err
}

func mustAskDirect(t *testing.T, cell *Cell, body string) string {
	t.Helper()
	answer, err := askDirect(cell, body, time.Minute)
	if err != nil {
		t.Fatal(err)
	}
	return answer
}

func TestADirectConnectionIsReusedUntilItsServerClosesIt(t *testing.T) {
	server, cell := serveDirect(t, func(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, r.RemoteAddr) })
	first := mustAskDirect(t, cell, "")
	if second := mustAskDirect(t, cell, ""); second != first {
		t.Fatalf("the requests came from %s and %s", first, second)
	}
	conn := cell.direct.reuse()
	server.CloseClientConnections()
	if _, err := conn.Read(make([]byte, 1)); err != io.EOF {
		t.Fatalf("the closing has not arrived: %v", err)
	}
	cell.direct.keep(conn)
	mustAskDirect(t, cell, "")
}

func TestADirectRequestTakesAProxysPathAndAnswers(t *testing.T) {
	_, cell := serveDirect(t, func(w http.ResponseWriter, r *http.Request) {
		w.WriteHeader(http.StatusEarlyHints)
		w.(http.Flusher).Flush() // the body is then chunked
		fmt.Fprint(w, r.URL.Path)
	})
	for i := 0; i < 2; i++ {
		if path := mustAskDirect(t, cell, ""); path != "/behind a proxy/v1/locks" {
			t.Fatalf("got the answer %q", path)
		}
	}
}

func TestALateAnswerReachesNoOtherDirectRequest(t *testing.T) {
	gate := make(chan struct{})
	_, cell := serveDirect(t, func(w http.ResponseWriter, r *http.Request) {
		<-gate
		body, _ := io.ReadAll(r.Body)
		w.Write(body)
	})
	_, err := askDirect(cell, "first", 50*time.Millisecond)
	close(gate)
	if err == nil || !errors.Is(err, os.ErrDeadlineExceeded) || errors.Is(err, context.DeadlineExceeded) {
		t.Fatalf("got the error %v", err)
	}
	if answer := mustAskDirect(t, cell, "second"); answer != "second" {
		t.Fatalf("got the answer %q", answer)
	}
}

func TestADirectRequestThatWasSentIsNotRepeated(t *testing.T) {
	var count atomic.Int32
	_, cell := serveDirect(t, func(http.ResponseWriter, *http.Request) {
		if count.Add(1) > 1 {
			panic(http.ErrAbortHandler)
		}
	})
	mustAskDirect(t, cell, "")
	if _, err := askDirect(cell, "", time.Minute); err == nil || err.unsent() || count.Load() != 2 {
		t.Fatalf("got the error %v after %d requests", err, count.Load())
	}
}
