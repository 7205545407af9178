package coord

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
	"time"
)

// Close waits for the call, so a program could not end during an outage.
func TestAClosedCellGivesARecordUpWhenItsLockIsLost(t *testing.T) {
	var finished atomic.Pointer[Grant] // the outage begins when the work ends
	var lateRecords atomic.Int32
	gateway := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		g := finished.Load()
		switch {
		case r.Method == http.MethodDelete:
			w.WriteHeader(http.StatusNoContent)
		case r.URL.Path == "/v1/once/record" && g.Err() != nil && lateRecords.Add(1) > 10:
			w.WriteHeader(http.StatusNoContent)
		case g != nil:
			w.WriteHeader(http.StatusServiceUnavailable)
		case r.URL.Path == "/v1/once/check":
			io.WriteString(w, `{"tick_ms": 86400000}`)
		default:
			io.WriteString(w, `{"id": "1", "state": "held", "safe_ms": 4000}`)
		}
	}))
	defer gateway.Close()
	cell := New(gateway.URL)
	defer cell.Close()

	_, err := cell.Once(context.Background(), "/job", time.Hour, func(_ context.Context, g Grant) error {
		finished.Store(&g)
		go cell.Close()
		return nil
	})
	if !errors.Is(err, ErrLost) {
		t.Errorf("the call ended with %v after %d late attempts", err, lateRecords.Load())
	}
}
