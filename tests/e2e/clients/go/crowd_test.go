package main

import (
	"context"
	"errors"
	"flag"
	"os"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"coord.example/coord"
)

const (
	goroutines = 200
	deadline   = 300 * time.Millisecond
	slowHold   = time.Second
	slowEvery  = 4 * time.Second
)

var length = flag.Duration("length", time.Minute, "how long the crowd contends")

func sockets(t *testing.T) (count int) {
	entries, err := os.ReadDir("/proc/self/fd")
	if err != nil {
		t.Fatal(err)
	}
	for _, entry := range entries {
		if target, _ := os.Readlink("/proc/self/fd/" + entry.Name()); strings.HasPrefix(target, "socket:") {
			count++
		}
	}
	return count
}

// test_client_contest.py runs it with a gateway, and checks that no claim is left.
func TestCrowd(t *testing.T) {
	goroutinesBefore, socketsBefore := runtime.NumGoroutine(), sockets(t)
	cell, began := coord.New(""), time.Now()
	var holders, timeouts atomic.Int64
	var mu sync.Mutex
	var token uint64
	var grants, slowHolds int
	var longestGap time.Duration
	lastGrant, lastSlow := began, began.Add(-slowEvery/2)

	work := func(_ context.Context, g coord.Grant) error {
		if holders.Add(1) > 1 {
			t.Error("two hold the lock")
		}
		defer holders.Add(-1)
		mu.Lock()
		if g.Token <= token {
			t.Errorf("token %d follows %d", g.Token, token)
		}
		if gap := time.Since(lastGrant); gap > longestGap {
			longestGap = gap
		}
		token, lastGrant, grants = g.Token, time.Now(), grants+1
		slow := time.Since(lastSlow) > slowEvery
		if slow {
			lastSlow, slowHolds = lastGrant, slowHolds+1
		}
		mu.Unlock()
		if slow {
			time.Sleep(slowHold)
		}
		return nil
	}
	var crowd sync.WaitGroup
	for i := 0; i < goroutines; i++ {
		crowd.Add(1)
		go func() {
			defer crowd.Done()
			for time.Since(began) < *length {
				ctx, cancel := context.WithTimeout(context.Background(), deadline)
				err := cell.WithLock(ctx, "/crowd", work, coord.TTL(time.Minute))
				cancel()
				if errors.Is(err, context.DeadlineExceeded) {
					timeouts.Add(1)
				} else if err != nil {
					t.Error(err)
					return
				}
			}
		}()
	}
	crowd.Wait()
	// A claim that was left behind would block this for its whole ttl.
	if err := cell.WithLock(context.Background(), "/crowd", work, coord.MaxWait(30*time.Second)); err != nil {
		t.Error(err)
	}
	cell.Close()

	t.Logf("%d grants, %d slow holders, %d deadlines passed, longest gap %v", grants, slowHolds, timeouts.Load(), longestGap)
	if slowHolds == 0 || timeouts.Load() == 0 || grants < int(length.Seconds()) || longestGap > 10*slowHold {
		t.Error("the lock was not contended, or did not keep passing on")
	}
	for end := time.Now().Add(30 * time.Second); runtime.NumGoroutine() > goroutinesBefore || sockets(t) > socketsBefore; {
		if time.Now().After(end) {
			t.Fatalf("%d goroutines and %d sockets are left", runtime.NumGoroutine()-goroutinesBefore, sockets(t)-socketsBefore)
		}
		time.Sleep(10 * time.Millisecond)
	}
}
