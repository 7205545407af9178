// A user's tests, which ../../test_test_cells.py runs one at a time. Some fail on purpose.
package testcell

import (
	"context"
	"fmt"
	"testing"
	"time"

	"coord.example/coord"
	"coord.example/coord/coordtest"
)

// hold starts a cell, and returns when work has begun under the lock /a.
func hold(t *testing.T, work func(context.Context)) *coordtest.Server {
	server, held := coordtest.Start(t), make(chan struct{})
	go func() {
		_ = server.Cell.WithLock(context.Background(), "/a", func(ctx context.Context, _ coord.Grant) error {
			close(held)
			work(ctx)
			return nil
		})
	}()
	<-held
	return server
}

func forever(context.Context) { time.Sleep(time.Hour) }

func TestWait(t *testing.T) {
	hold(t, forever)
	fmt.Println("holds")
	time.Sleep(time.Hour)
}

func TestFail(t *testing.T) {
	hold(t, func(ctx context.Context) {
		<-ctx.Done()
		fmt.Println("the work was stopped")
	})
	t.Fatal("the message of the test")
}

func TestDeaf(t *testing.T) {
	hold(t, forever)
	t.Fatal("the message of the test")
}

func TestRevoke(t *testing.T) {
	revoked := make(chan struct{})
	defer close(revoked)
	server := hold(t, func(context.Context) { <-revoked })
	server.Revoke("/a")
	server.Revoke("/free")
}
