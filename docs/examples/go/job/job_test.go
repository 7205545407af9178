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
	server, now, runs := coordtest.Start(t), time.Now(), 0
	err := OncePerHour(context.Background(), server.Cell, now, func(ctx context.Context) error {
		server.Revoke("/jobs/report")
		<-ctx.Done()
		return ctx.Err()
	})
	if !errors.Is(err, coord.ErrLost) {
		t.Fatalf("got %v, want a loss", err)
	}
	for replica := 0; replica < 3; replica++ {
		err := OncePerHour(context.Background(), server.Cell, now, func(context.Context) error { runs++; return nil })
		if err != nil || runs != 1 {
			t.Fatalf("got %v and %d runs, want one run", err, runs)
		}
	}
}
