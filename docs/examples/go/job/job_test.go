package job

import (
	"context"
	"errors"
	"testing"
	"time"

	"coord.example/coord"
	"coord.example/coord/coordtest"
)

func TestTheJobRunsAgainOnlyAfterALoss(t *testing.T) {
	server, tick := coordtest.Start(t), time.Now()
	_, err := server.Cell.OnceFor(context.Background(), "/jobs/report", tick, func(ctx context.Context, _ coord.Grant) error {
		server.Revoke("/jobs/report")
		<-ctx.Done()
		return ctx.Err()
	})
	if !errors.Is(err, coord.ErrLost) {
		t.Fatalf("got %v, want a loss", err)
	}
	for replica := 0; replica < 3; replica++ {
		ran, err := server.Cell.OnceFor(context.Background(), "/jobs/report", tick, func(context.Context, coord.Grant) error { return nil })
		if err != nil || ran != (replica == 0) {
			t.Fatalf("replica %d: got %v and %v, want one run", replica, ran, err)
		}
	}
}
