package coord_test

import (
	"context"
	"errors"
	"log"
	"os"
	"strings"
	"testing"
	"time"

	"coord.example/coord"
	"coord.example/coord/coordtest"
)

// patience only ends a test that hangs.
const patience = 30 * time.Second

// TestMain lets the test cell find the programs of a build in this checkout.
// COORD_BIN overrides that.
func TestMain(m *testing.M) {
	here, err := os.Getwd()
	if err != nil {
		log.Fatal(err)
	}
	var folders []string
	for _, bin := range []string{"test/bin", "bin", "release/bin", "demo/bin"} {
		folders = append(folders, here+"/../../build/"+bin)
	}
	os.Setenv("PATH", strings.Join(append(folders, os.Getenv("PATH")), ":"))
	os.Exit(m.Run())
}

func startCell(t *testing.T) (context.Context, *coordtest.Server) {
	t.Parallel()
	server := coordtest.Start(t)
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	t.Cleanup(cancel)
	return ctx, server
}

func wantError(t *testing.T, what string, got, want error) {
	t.Helper()
	if !errors.Is(got, want) {
		t.Fatalf("%s: got error %v, want %v", what, got, want)
	}
}

func noWork(context.Context, coord.Grant) error { return nil }

func TestALockExcludesOthersUntilItsWorkReturns(t *testing.T) {
	ctx, server := startCell(t)
	cell, failure := server.Cell, errors.New("the work failed")
	var first coord.Grant
	err := cell.WithLock(ctx, "/lock", func(_ context.Context, g coord.Grant) error {
		first = g
		wantError(t, "a try", cell.WithLock(ctx, "/lock", noWork, coord.Try), coord.ErrLockHeld)
		wantError(t, "a wait", cell.WithLock(ctx, "/lock", noWork, coord.MaxWait(50*time.Millisecond)), coord.ErrTimeout)
		_, err := cell.Put(ctx, "/data", nil, coord.IfHeld(g))
		wantError(t, "the holder's write", err, nil)
		return failure
	})
	wantError(t, "the holder", err, failure)
	wantError(t, "the old grant", first.Err(), coord.ErrReleased)
	_, err = cell.Put(ctx, "/data", nil, coord.IfHeld(first))
	wantError(t, "a late write", err, coord.ErrStale)

	err = cell.WithLock(ctx, "/lock", func(_ context.Context, g coord.Grant) error {
		if g.Token <= first.Token {
			t.Errorf("token %d follows %d", g.Token, first.Token)
		}
		return nil
	})
	wantError(t, "the next holder", err, nil)
}

func TestSharedHoldersExcludeOnlyAWriter(t *testing.T) {
	ctx, server := startCell(t)
	err := server.Cell.WithLock(ctx, "/lock", func(context.Context, coord.Grant) error {
		wantError(t, "a writer", server.Cell.WithLock(ctx, "/lock", noWork, coord.Try), coord.ErrLockHeld)
		return server.Cell.WithLock(ctx, "/lock", noWork, coord.Shared, coord.Try)
	}, coord.Shared)
	wantError(t, "two readers", err, nil)
}

func TestALossStopsTheWorkAndIsReported(t *testing.T) {
	ctx, server := startCell(t)
	err := server.Cell.WithLock(ctx, "/lock", func(work context.Context, g coord.Grant) error {
		server.Revoke("/lock")
		<-work.Done()
		wantError(t, "the wait for the warning", ctx.Err(), nil)
		wantError(t, "the grant", g.Err(), coord.ErrLost)
		return nil
	})
	var lost *coord.LostError
	if !errors.As(err, &lost) || lost.Reason != coord.Revoked {
		t.Fatalf("got %v, want a loss by revocation", err)
	}
}

func TestALeaderCampaignsAgainAfterALossAndThenResigns(t *testing.T) {
	ctx, server := startCell(t)
	var tokens []uint64
	err := server.Cell.Lead(ctx, "/election", "me", func(work context.Context, g coord.Grant) error {
		if leader, err := server.Cell.Leader(ctx, "/election"); err != nil || leader.Value != "me" || leader.Token != g.Token {
			t.Errorf("Leader() = %v, %v; want me with token %d", leader, err, g.Token)
		}
		if tokens = append(tokens, g.Token); len(tokens) == 1 {
			server.Revoke("/election")
			<-work.Done()
		}
		return nil
	})
	if err != nil || len(tokens) != 2 || tokens[1] <= tokens[0] {
		t.Fatalf("got %v and the tokens %v, want two terms", err, tokens)
	}
	_, err = server.Cell.Leader(ctx, "/election")
	wantError(t, "the leader afterwards", err, coord.ErrNoLeader)
}

func TestOnceRunsATickUntilItHasSucceeded(t *testing.T) {
	ctx, server := startCell(t)
	tick, failure := time.Now().Add(-time.Hour).Truncate(time.Minute), errors.New("the job failed")
	_, err := server.Cell.OnceFor(ctx, "/job", tick, func(context.Context, coord.Grant) error { return failure })
	wantError(t, "a failed run", err, failure)
	_, err = server.Cell.OnceFor(ctx, "/job", tick, func(work context.Context, _ coord.Grant) error {
		server.Revoke("/job")
		<-work.Done()
		return nil
	})
	wantError(t, "a revoked run", err, coord.ErrLost)

	for i, call := range []struct {
		tick time.Time
		runs bool
	}{{tick, true}, {tick, false}, {tick.Add(time.Minute), true}, {tick, false}} {
		var given time.Time
		ran, err := server.Cell.OnceFor(ctx, "/job", call.tick, func(_ context.Context, g coord.Grant) error {
			given = g.Tick
			return nil
		})
		if err != nil || ran != call.runs || given.Equal(call.tick) != call.runs {
			t.Errorf("call %d: got %v, %v and the tick %v; want %v", i, ran, err, given, call.runs)
		}
	}
}

func TestAWatchFollowsANodeFromCreationToDeletion(t *testing.T) {
	ctx, server := startCell(t)
	done := errors.New("done")
	var seen []string
	err := server.Cell.Watch(ctx, "/node", func(node *coord.Node) (err error) {
		content := "missing"
		if node != nil {
			content = string(node.Content)
		}
		switch seen = append(seen, content); len(seen) {
		case 1:
			_, err = server.Cell.Put(ctx, "/node", []byte("one"))
		case 2:
			_, err = server.Cell.Put(ctx, "/node", []byte("two"))
		case 3:
			err = server.Cell.Delete(ctx, "/node")
		default:
			err = done
		}
		return err
	})
	wantError(t, "the watch", err, done)
	if got, want := strings.Join(seen, " "), "missing one two missing"; got != want {
		t.Errorf("saw %q, want %q", got, want)
	}
}
