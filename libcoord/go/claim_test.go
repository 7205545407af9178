package coord

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"
)

// A new connection would have to look up the gateway's name, and the name server may be away.
func TestARenewalUsesTheConnectionOfItsClaim(t *testing.T) {
	callers := make(chan string, 2)
	gateway := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodDelete {
			w.WriteHeader(http.StatusNoContent)
			return
		}
		select {
		case callers <- r.RemoteAddr:
		default:
		}
		io.WriteString(w, `{"id": "1", "state": "held", "safe_ms": 60000}`)
	}))
	defer gateway.Close()
	cell := New(gateway.URL)
	defer cell.Close()

	err := cell.WithLock(context.Background(), "/job", func(context.Context, Grant) error {
		if claim, renewal := <-callers, <-callers; claim != renewal {
			t.Errorf("the claim came from %s, but its renewal from %s", claim, renewal)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}
